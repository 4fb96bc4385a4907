#include "actors/shard/journal/keeper_actor.hpp"

#include <algorithm>

namespace tutti::actors::keeper {

/// Steps read applied rows, in parallel with other entities. A message passes the barrier when
/// each decision of a step either sees the rows that were written before that message, or is
/// itself applied. Otherwise the message is handed over again later.
bool shard_keeper::passes_barrier(std::uint64_t number, tracked& what) {
  if (what.barrier == barrier_stage::their_rows)
    return true;
  if (what.barrier == barrier_stage::earlier_rows) {
    for (auto& entry : underway_)
      entry.second.is_awaited = entry.second.letter.to.kind == engine::entity_kind::step
                                && !entry.second.paused;
    what.barrier_number = last_number_;
  }
  const auto is_open = [&](const auto& entry) {
    return entry.second.is_awaited && entry.first <= what.barrier_number;
  };
  if (what.barrier == barrier_stage::none)
    what.barrier = barrier_stage::earlier_rows;
  else
    what.barrier = std::any_of(underway_.begin(), underway_.end(), is_open)
                     ? barrier_stage::open_decisions
                     : barrier_stage::their_rows;
  // After its pause, a repetition waits until all decisions so far are applied.
  retry_after(std::chrono::milliseconds{what.barrier == barrier_stage::open_decisions ? 10 : 0},
              number, what);
  want_flush();
  return false;
}

} // namespace tutti::actors::keeper
