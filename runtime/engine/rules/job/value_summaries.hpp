#pragma once

#include "runtime/engine/messages/job_update.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// A Python step describes its arguments and result in the output `tutti_summary`. To an older
/// leader, that is a harmless output; a newer one keeps it out of the step's params.
namespace tutti::engine {

/// Cheap, and sometimes true for an update without summaries.
bool may_have_value_summaries(const job_update& update);

/// Removes the output, and returns its JSON. Empty if there is none, or if it is too large.
std::string take_value_summaries(job_update& update);

/// The CPU time that the step's function has used. A step reports it with its summaries if `reuse`
/// could save the rest.
std::optional<std::int64_t> reported_function_cpu_ms(const std::string& summaries);

} // namespace tutti::engine
