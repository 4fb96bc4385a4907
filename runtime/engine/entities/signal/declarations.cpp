#include "runtime/engine/entities/signal/declarations.hpp"

#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/tables.hpp"

#include <algorithm>

// Two duties of a signal toward its `start_on` triggers. When its declared partitions change, it
// sends them to each trigger, since they decide when a key is complete. And it replays its stored
// events to a trigger, the newest first, so that a new trigger can join with events from before it
// existed. Both work in pages.
//
// A signal's *declaration* says how its data is partitioned, such as hourly and by region. Triggers
// are among the signal's *listeners* (rows of table 'w'), and those of `start_on` have
// `wants_repeats`.
namespace tutti::engine {

namespace {

constexpr std::size_t notified_listeners_per_page = 250;
constexpr std::size_t replayed_events_per_page = 100;

/// Sends the partitions to a page of triggers, which then read the events again.
status notify_triggers(const std::string& name, const signal_state& state,
                       const model::partition_scheme& partitions, const std::string& cursor,
                       const surroundings& ctx, outcome& out) {
  const auto [from, to] = rows::range_of_prefix(rows::key_builder{'w'}.text(name).key);
  slice_budget budget{notified_listeners_per_page};
  const auto bytes = model::encode(partitions).size();
  const auto visit = [&](std::string_view key, const watch_signal& listener) {
    if (listener.wants_repeats)
      send(out, listener.by.who,
           signal_replayed{.token = listener.by.token,
                           .name = name,
                           .last = state.latest,
                           .partitions = partitions});
    if (!budget.spend(listener.wants_repeats ? bytes : 0))
      send(out, signal_entity(name), declare_signal{.cursor = std::string{key}});
    return budget.has_room();
  };
  return scan_rows<watch_signal>(*ctx.rows, cursor.empty() ? from : cursor + '\0', to, visit);
}

} // namespace

std::string rows::signal_declaration(std::string_view name) {
  return key_builder{table_named("signal_declarations")}.text(name).key;
}

result<std::optional<model::signal_declaration>> read_declaration(const row_reader& reader,
                                                                  std::string_view name) {
  return read_row<model::signal_declaration>(reader, rows::signal_declaration(name));
}

result<model::partition_scheme> read_partition_scheme(const row_reader& reader,
                                                      std::string_view name) {
  auto declaration = TUTTI_TRY(read_declaration(reader, name));
  return declaration ? std::move(declaration->partitions) : model::partition_scheme{};
}

status change_declaration(const std::string& name, const signal_state& state,
                          const declare_signal& request, const surroundings& ctx, outcome& out) {
  const auto stored = TUTTI_TRY(read_declaration(*ctx.rows, name));
  const auto before = stored.value_or(model::signal_declaration{.create_time = ctx.now});
  // A request with a cursor is the signal's own message for the next page of triggers.
  if (!request.cursor.empty())
    return notify_triggers(name, state, before.partitions, request.cursor, ctx, out);
  auto next = request.declaration.value_or(model::signal_declaration{});
  next.name = name;
  next.create_time = before.create_time;
  next.update_time = ctx.now;
  out.rows.push_back({rows::signal_declaration(name),
                      request.declaration ? std::optional{model::encode(next)} : std::nullopt});
  out.answer = workflow_acted{};
  if (next.partitions == before.partitions || state.repeat_listeners == 0)
    return unit{};
  return notify_triggers(name, state, next.partitions, {}, ctx, out);
}

status replay_events(const std::string& name, const replay_signal& request, const surroundings& ctx,
                     outcome& out) {
  const auto& to = request.listener.by;
  const auto [from, end] = rows::signal_instances(name, request.last);
  slice_budget budget{replayed_events_per_page};
  // Follows the page. Its `last` is the newest event that is left to replay, or 0 at the end.
  signal_replayed rest{.token = to.token, .name = name};
  const auto visit = [&](std::string_view, stored_signal&& event) {
    auto params = std::move(event.what.params).value_or(model::signal_values{});
    const auto has_room = budget.spend(model::encode(params).size());
    if (!event.is_withdrawn
        && all_hold(request.listener.conditions, params, date_match::any_spelling))
      send(out, to.who,
           signal_came{.token = to.token,
                       .name = name,
                       .seq_id = event.what.seq_id,
                       .params = std::move(params),
                       .chain = std::move(event.chain),
                       .producer = event.producer,
                       .replayed_time = std::max<time_ms>(announce_time(event), 1),
                       .is_withdrawal = event.is_withdrawal,
                       .date = event.date});
    if (!has_room)
      rest.last = event.what.seq_id - 1;
    return has_room;
  };
  auto scanned = scan_rows_back<stored_signal>(*ctx.rows, from, end, visit);
  if (scanned)
    send(out, to.who, std::move(rest));
  return scanned;
}

time_ms announce_time(const stored_signal& event) {
  return std::max(event.what.create_time, event.refresh_time);
}

} // namespace tutti::engine
