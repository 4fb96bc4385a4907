#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/messages/outcome.hpp"

/// See base/value_members.hpp.
namespace tutti::engine {

TUTTI_DEFINE_VALUE(loop_spec)
TUTTI_DEFINE_VALUE(outcome)
TUTTI_DEFINE_VALUE(run_spec)
TUTTI_DEFINE_VALUE(start_run)

} // namespace tutti::engine
