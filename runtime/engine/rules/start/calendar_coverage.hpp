#pragma once

#include "runtime/engine/state/run_context.hpp"

namespace tutti::engine {

/// Fails if a new run depends on days outside the range of its calendar, whose holidays are
/// unknown. @pre its params are evaluated
status check_calendar_coverage(run_spec& spec, const model::workflow& definition, time_ms now);

} // namespace tutti::engine
