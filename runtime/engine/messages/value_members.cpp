#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/run/spec.hpp"
#include "runtime/engine/run/state.hpp"
#include "runtime/engine/step/state.hpp"
#include "runtime/engine/workflow/state.hpp"

/// See base/value_members.hpp.
namespace tutti::engine {

TUTTI_DEFINE_VALUE(loop_spec)
TUTTI_DEFINE_VALUE(outcome)
TUTTI_DEFINE_VALUE(run_spec)
TUTTI_DEFINE_VALUE(run_state)
TUTTI_DEFINE_VALUE(start_run)
TUTTI_DEFINE_VALUE(step_state)
TUTTI_DEFINE_VALUE(workflow_state)

} // namespace tutti::engine
