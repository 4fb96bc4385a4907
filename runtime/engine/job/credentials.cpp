#include "runtime/engine/job/credentials.hpp"

#include "runtime/engine/step/state.hpp"

namespace tutti::engine {

credential_order credentials_of(const step_memory& memory) {
  // The params `workflow_id` and `owner` may be those of a parent workflow.
  return {memory.run->defining_workflow(), memory.run->properties().owner,
          memory.definition().secrets.value_or(model::secret_references{})};
}

} // namespace tutti::engine
