#pragma once

#include "runtime/engine/workflow/state.hpp"

#include <variant>

namespace tutti::engine {

/// Judges a message and folds what happened into `memory` as it goes, so that one message may
/// have several consequences. A refusal of a client's request is in `out.refusal`; it changes
/// nothing. An error means that rows cannot be read: `memory` must be made anew.
result<workflow_decision> decide(workflow_memory& memory, const message& what,
                                 const surroundings& around);

} // namespace tutti::engine
