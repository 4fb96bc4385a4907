#pragma once

#include "runtime/engine/rules/restart/clauses/draft.hpp"

namespace tutti::engine {

/// Starts the `repeated_steps` of the restart.
status run_repeated_steps(restart_draft& draft);

/// Starts the incomplete steps and the named one, with the setups that they need.
void run_remaining_steps(restart_draft& draft);

/// Rejects the restart of a Python step that reads a result of a branch that was not taken.
status check_named_branch(restart_draft& draft);

/// The setups that `first` and the steps after it need, and whose teardown has run. A teardown that
/// has failed counts too, because it may have removed a part.
step_set torn_down_setups(const compiled_workflow& workflow,
                          const std::vector<carried_step>& results, const step_set& first);

} // namespace tutti::engine
