#include "runtime/engine/entities/trigger/processor.hpp"
#include "runtime/model/wording/plain_messages.hpp"

#include <limits>
#include <utility>

// The matching of Maestro's signal triggers. An event that cannot match yet is kept as a
// *candidate*. A match takes the oldest candidate of each signal that has the same join values, and
// moves that signal's `used` mark past it. Earlier candidates are thereby skipped permanently,
// which is reported, since their runs will never start.
namespace tutti::engine {

void trigger_processor::keep(const std::string& uuid, const signal_came& x, std::string join) {
  if (!join.empty())
    write_bytes(rows::trigger_join(workflow_id(), uuid, x.name, join, x.seq_id), {});
  write_row(rows::trigger_candidate(workflow_id(), uuid, x.name, x.seq_id),
            trigger_candidate{
              .join = std::move(join), .params = x.params, .time = ctx_.now, .date = x.date});
}

result<trigger_processor::maybe_instance>
trigger_processor::first_candidate(const std::string& uuid, const trigger_signal& signal,
                                   const std::string& join) {
  auto key = [&](std::int64_t number) {
    return join.empty() ? rows::trigger_candidate(workflow_id(), uuid, signal.name, number)
                        : rows::trigger_join(workflow_id(), uuid, signal.name, join, number);
  };
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  std::int64_t number = 0;
  auto ok = ctx_.rows->scan(key(signal.used + 1), key(most), [&](std::string_view k, auto) {
    number = rows::last_number(k);
    return false;
  });
  TUTTI_TRY(ok);
  if (number == 0)
    return maybe_instance{};
  auto row = TUTTI_TRY(
    read_row<trigger_candidate>(rows::trigger_candidate(workflow_id(), uuid, signal.name, number)));
  if (!row)
    return error{ec::corrupt, "instance " + std::to_string(number) + " of signal [" + signal.name
                                + "] has no row at trigger [" + uuid + "]"};
  return maybe_instance{std::pair{number, std::move(row->params)}};
}

status trigger_processor::on_match(trigger_state& trigger, const trigger_match& match,
                                   const signal_came& event) {
  unused_events skipped{*ctx_.rows, workflow_id(), trigger};
  auto last = event; // It gets the latest date of the match.
  for (auto& signal : trigger.signals) {
    const auto* instance = match.find(signal.name);
    invariant(instance && instance->first > signal.used, "a match uses no instance twice");
    TUTTI_TRY(trigger.signals.size() > 1 ? skipped.add(signal, instance->first) : unit{});
    signal.used = instance->first;
    if (signal.name == event.name || !trigger.definition.key_params)
      continue;
    const auto candidate = TUTTI_TRY(read_row<trigger_candidate>(
      rows::trigger_candidate(workflow_id(), trigger.uuid, signal.name, signal.used)));
    if (candidate)
      keep_later_date(last.date, candidate->date);
  }
  report_unused(trigger, skipped,
                "a later event was joined first. To start the missing run, "
                "announce the signal again with 'tutti signal send' and a new --id");
  start_match(trigger, match, last);
  write(trigger);
  return trigger.signals.size() > 1 ? tidy(trigger.uuid) : status{unit{}};
}

void trigger_processor::start_match(trigger_state& trigger, const trigger_match& match,
                                    const signal_came& event) {
  if (auto request = count_match(trigger, match, event))
    send(workflow_entity(workflow_id()), std::move(*request));
}

/// Counts the match and builds its start request. Returns nothing, and counts the match as skipped,
/// if the trigger's condition is false or the request is invalid.
std::optional<start_run> trigger_processor::count_match(trigger_state& trigger,
                                                        const trigger_match& match,
                                                        const signal_came& event,
                                                        const std::vector<std::string>& key) {
  ++trigger.matches;
  trigger.last_time = ctx_.now;
  auto request = start_of(workflow_id(), trigger, match, ctx_, key);
  if (!request) {
    ++trigger.skipped;
    trigger.why_skipped = model::plain_error(request.error().message);
    if (request.error().code != condition_is_false)
      tell_workflow(trigger, 1, "could not start a run: " + trigger.why_skipped);
    return std::nullopt;
  }
  if (trigger.definition.key_params) {
    request->signals->date = event.date;
    request->signals->chain = event.chain;
    request->signals->chain.push_back(workflow_id());
  }
  return std::move(*request);
}

} // namespace tutti::engine
