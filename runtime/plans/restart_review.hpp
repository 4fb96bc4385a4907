#pragma once

#include "runtime/plans/plan.hpp"

namespace tutti::engine {

/// Checks what a restart of the run `receiver` keeps and overrides, and completes its `review` with
/// the changes that only other shards know. A run or version that does not exist is left for the
/// receiver to report. Errors: bad_request, and those of reading.
status review_restart(const planning_context& context, const views::run_name& receiver,
                      restart_instance& request);

} // namespace tutti::engine
