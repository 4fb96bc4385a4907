#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/engine/state/run_context.hpp"

#include <vector>

namespace tutti::engine {

/// Rejects a restart that would repeat finished calls because its version turns a traced Python
/// workflow into a dynamic one, or the reverse. A restart from the beginning is always accepted.
/// `results` has the latest result of each step. Errors: bad_request, and those of reading.
status check_mode_change(const run_context& previous, const std::vector<carried_step>& results,
                         const restart_instance& request, const row_reader& reader);

} // namespace tutti::engine
