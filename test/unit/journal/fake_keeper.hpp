#pragma once

#include "actors/shard/messages/shard_messages.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <cstdint>
#include <set>
#include <vector>

namespace tutti::actors::test {

/// What the keeper of a shard was told.
struct keeper_notes {
  storage::term_no term = 0; ///< in which it leads; 0: it does not
  std::set<std::uint64_t> committed;
  std::set<std::uint64_t> refused;
  std::vector<wire::commit> commits; ///< of its entities
};

/// A keeper that only listens. `into` outlives it.
inline wire::shard_keeper_actor::behavior_type fake_keeper(wire::shard_keeper_actor::pointer,
                                                           keeper_notes* into) {
  return {
    [](const wire::begin&) {},
    [](const wire::request&) {},
    [into](const wire::commit& x) { into->commits.push_back(x); },
    [](const wire::deciding_slowly&) {},
    [](const wire::retry_due&) {},
    [into](const wire::committed& x) { into->committed.insert(x.batch); },
    [into](const wire::not_committed& x) { into->refused.insert(x.batch); },
    [into](const wire::lead& x) { into->term = x.term; },
    [into](const wire::step_down&) { into->term = 0; },
    [](const wire::letters&) {},
    [](const wire::letters_received&) {},
    [](const wire::letters_wanted&) {},
    [](const wire::flush&) {},
    [](const wire::tick&) {},
    [](const wire::sweep&) {},
    [](const wire::inspect_keeper&) {},
    [](const wire::post_check&) {},
  };
}

/// Actors run only when the test says so.
struct stepwise : caf::actor_system_config {
  stepwise() { set("scheduler.policy", caf::atom("testing")); }
};

} // namespace tutti::actors::test
