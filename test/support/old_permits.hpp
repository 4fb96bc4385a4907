#pragma once

#include "runtime/engine/entities/permit/entity.hpp"
#include "runtime/engine/entities/permit/roles.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "runtime/model/stored.hpp"

namespace tutti::test {

/// Decides as the registry did while it managed all permits, so that a test gets the rows of that
/// stage. The engine itself would start the hand-over with the first request or limit.
inline result<engine::outcome> decide_before_hand_over(engine::permits_memory& memory,
                                                       const engine::message& what,
                                                       const engine::surroundings& context) {
  if (const auto* request = what.get_if<engine::ask_permits>()) {
    const auto take = engine::make_message(engine::take_permits{.who = request->who,
                                                                .terms = {.tags = request->tags},
                                                                .above = request->above,
                                                                .share = request->share});
    return engine::decide(memory, *take, context);
  }
  if (!what.is<engine::change_tag_permit>())
    return engine::decide(memory, what, context);
  auto out = TUTTI_TRY(engine::decide_registry(memory, what, context));
  out.rows.push_back({engine::rows::permits(), model::encode(memory.state)});
  return out;
}

} // namespace tutti::test
