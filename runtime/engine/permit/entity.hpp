#pragma once

#include "runtime/engine/permit/state.hpp"

#include <variant>

namespace tutti::engine {

using permit_inbox
  = message_list<ask_permits, return_permits, change_tag_permit, resume_entity, timer_fired>;

/// Processes a message and folds the consequences into `memory`. `rows` must show what this entity
/// wrote before, applied or not.
result<outcome> decide(permits_memory& memory, const message& what, const surroundings& ctx);

} // namespace tutti::engine
