#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/state/run_context.hpp"
#include "runtime/params/references.hpp"

#include <vector>

namespace tutti::engine {

// The params and transitions of a restart that takes another version of the definition.

/// Sets the version of the next run. Errors: bad_request (that version lacks the step to restart).
status take_version(run_spec& next, const restart_instance& request);

/// The params that the next run starts with. A value stays if a start or restart has set it, or if
/// neither its definition nor any param that the definition refers to has changed.
model::param_map params_for_version(const model::param_map& values, const model::workflow& from,
                                    const model::workflow& to);

/// Evaluates a transition that did not exist when `from` completed. Errors: bad_request (the
/// condition), and those of reading.
result<bool> new_transition_holds(const run_context& run, const carried_step& from,
                                  const std::string& to, const surroundings& ctx);

} // namespace tutti::engine
