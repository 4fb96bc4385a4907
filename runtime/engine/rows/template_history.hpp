#pragma once

#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/model/job_template.hpp"

/// The revisions of each version of a template, in the template's home shard. Protocol 6.
namespace tutti::engine {

inline constexpr std::int64_t template_revisions_kept = 50;

std::string template_history_prefix(std::string_view job_type);
std::string template_revision_key(std::string_view job_type, std::string_view version,
                                  std::int64_t revision);

/// Newest first, also after a deletion. A version from an older release counts as a revision.
result<std::vector<model::job_template>> read_template_history(const row_reader& reader,
                                                               std::string_view job_type,
                                                               std::string_view version);

} // namespace tutti::engine
