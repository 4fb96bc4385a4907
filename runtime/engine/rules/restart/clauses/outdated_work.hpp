#pragma once

#include "runtime/engine/rules/restart/clauses/draft.hpp"

namespace tutti::engine {

/// Starts the complete steps whose params, definition or files have changed, and the complete steps
/// downstream of them.
void run_outdated_steps(restart_draft& draft);

} // namespace tutti::engine
