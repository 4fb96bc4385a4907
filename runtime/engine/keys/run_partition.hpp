#pragma once

#include "runtime/engine/state/run_context.hpp"

/// The partition that the steps of a run write and check.
namespace tutti::engine {

/// The keys of its `start_on`. Without any, `RUN_TS` if it has a schedule, or the built-in param by
/// which its start has set a date.
std::vector<std::string> partition_keys_of(const run_context& run);

/// The values of those keys, except for paths. If none of them is a period, a param such as `day`
/// or `month` gives it. A built-in date is named `day`.
model::signal_values partition_of_run(const run_context& run);

} // namespace tutti::engine
