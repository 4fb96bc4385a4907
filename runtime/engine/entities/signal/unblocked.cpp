#include "runtime/engine/entities/signal/unblocked.hpp"

#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/model/stored.hpp"

#include <fmt/format.h>

namespace tutti::engine {

std::string rows::unblocked_prefix(std::string_view signal, std::int64_t seq_id) {
  return key_builder{table_named("unblocked_steps")}.text(signal).number(seq_id).key;
}

void record_unblocked(const std::string& signal, std::int64_t seq_id, const watch_signal& listener,
                      outcome& out) {
  constexpr std::int64_t instances_max = 100;
  const auto& step = listener.outer_step ? *listener.outer_step : listener.by.who;
  if (step.kind != entity_kind::step || is_inline(step.workflow_id))
    return;
  // A cursor has the slot, and must not reveal the steps of a restricted workflow.
  const auto slot = fmt::format("{}/{:x}/{:02}", step.workflow_id, stable_hash(step.step_id),
                                step.instance_id % instances_max);
  out.rows.push_back({rows::unblocked_prefix(signal, seq_id) + slot + '\0', model::encode(step)});
}

result<bool> erase_unblocked(const std::string& signal, std::int64_t seq_id, slice_budget& budget,
                             const surroundings& ctx, outcome& out) {
  auto has_room = true;
  const auto erase = [&](std::string_view key, std::string_view) {
    out.rows.push_back({std::string{key}, std::nullopt});
    has_room = budget.spend(key.size());
    return has_room;
  };
  TUTTI_TRY(ctx.rows->scan(rows::unblocked_prefix(signal, seq_id),
                           rows::unblocked_prefix(signal, seq_id + 1), erase));
  return has_room;
}

} // namespace tutti::engine
