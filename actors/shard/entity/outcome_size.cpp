#include "actors/shard/entity/outcome_size.hpp"

#include <string_view>
#include <unordered_set>

namespace tutti::actors {

namespace {

std::size_t change_bytes(const engine::row_change& x) {
  constexpr std::size_t framing = 9; // see `storage::encode_rows`
  return framing + x.key.size() + (x.value ? x.value->size() : 0);
}

} // namespace

std::size_t outcome_bytes(const engine::entity_id& who, const engine::outcome& what,
                          const std::vector<std::string>& stored_sends) {
  // Key and value of a timer both name the entity.
  constexpr std::size_t timer_numbers = 128;
  const auto timer_bytes = timer_numbers + 2 * (who.workflow_id.size() + who.step_id.size());
  // One more for erasing the timer or pending row of the message that was handled.
  auto bytes = (what.timers.size() + 1) * timer_bytes;
  for (const auto& x : what.rows)
    bytes += change_bytes(x);
  for (const auto& event : what.events)
    bytes += message_row_overhead + event.size();
  for (const auto& x : stored_sends)
    bytes += message_row_overhead + x.size();
  return bytes;
}

std::size_t overwritten_bytes(const engine::outcome& what) {
  std::unordered_set<std::string_view> seen;
  std::size_t bytes = 0;
  for (auto i = what.rows.rbegin(); i != what.rows.rend(); ++i)
    if (!seen.insert(i->key).second)
      bytes += change_bytes(*i);
  return bytes;
}

} // namespace tutti::actors
