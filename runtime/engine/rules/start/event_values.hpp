#pragma once

#include "runtime/engine/messages/run_spec.hpp"
#include "runtime/model/definition.hpp"

namespace tutti::engine {

/// Rejects a run of a workflow with `start_on` that would use a default, or nothing, in place of a
/// value of its event.
status check_event_values(const run_spec& spec, const model::workflow& definition);

} // namespace tutti::engine
