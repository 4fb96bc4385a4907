#pragma once

#include "runtime/engine/catalog/state.hpp"
#include "runtime/engine/messages/outcome.hpp"

#include <variant>

namespace tutti::engine {

using catalog_inbox = std::variant<count_workflow, resume_entity, timer_fired>;

/// Each decision reads a bounded slice of the workflows at most.
result<outcome> decide(catalog_memory& memory, const message& what, const surroundings& ctx);

} // namespace tutti::engine
