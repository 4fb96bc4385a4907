#pragma once

#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <string>

namespace tutti::ctl {

/// All pages of `GET /usages` as one, with the filters of the call.
result<json_value> get_usages(const invocation& call, const std::string& kind,
                              const std::string& name, const std::string& version = {});

/// The table, and what it lacks.
std::string usages_page(const invocation& call, const table& shown, const json_value& usages,
                        const std::string& name);

/// The same with the table for all kinds.
std::string usages_text(const invocation& call, const json_value& usages, const std::string& name);

/// `KIND usages NAME`, for the command that is named after the kind.
command usages_subcommand(std::string_view summary, std::vector<flag> flags = {});

/// After a deletion, which has succeeded, so a failure prints nothing.
void warn_about_remaining_users(const invocation& call, const std::string& kind,
                                const std::string& name);

/// After the deletion of a workflow: names those that start on, or wait for, the ends of its runs.
void note_remaining_followers(const invocation& call, const std::string& workflow_id);

} // namespace tutti::ctl
