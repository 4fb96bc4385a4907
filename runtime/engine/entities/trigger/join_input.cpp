#include "runtime/engine/entities/trigger/join_input.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

// One input signal of a `start_on` trigger: which key (such as a day and a region) an event belongs
// to, and whether a key has all the events that it needs from this signal.
//
// In the simplest case a key needs one event. With a *window* of days it needs one for each
// declared partition, such as 24 hours or the last 7 days. Each such partition is a *member*. If
// windows of neighboring keys overlap, the time key *slides*, and one event serves several keys,
// its *readers*. A *series* is all keys that differ only in that sliding time.
//
// Each event is stored once, under a *join* string that sorts by series, period and member, so any
// window is one range of rows. Each part of a join is prefixed with its length, as in `2:eu`.
//
// A window is ready when all its partitions are present and none is withdrawn. One that allows gaps
// is ready when its last period, or a later event, has arrived. With `so_far`, a window counts only
// up to the latest period that has an event.
namespace tutti::engine {

namespace {

/// An input without key params is read as a whole, whatever partitions its signal declares.
const model::partition_scheme whole_input_scheme;

void append_join_part(std::string& join, const std::string& part) {
  join.append(std::to_string(part.size())).append(1, ':').append(part);
}

} // namespace

join_input::join_input(const trigger_state& trigger, const trigger_signal& signal)
  : trigger_(trigger.definition),
    signal_(signal),
    mapping_(trigger_, *trigger_.definitions->find(signal.name)),
    members_(mapping_.params().empty() ? whole_input_scheme : signal.partitions, mapping_.params(),
             mapping_.window_param(),
             trigger_.definitions->find(signal.name)->match_params.value_or(signal_conditions{}),
             trigger_.calendar),
    slides_(mapping_.time_key() && model::sliding_key_of(trigger_)),
    time_key_(mapping_.time_key().value_or(0)) {}

bool join_input::may_be_empty() const {
  return !mapping_.window_param().empty()
         && (slides_ || trigger_.calendar || signal_.partitions.calendar);
}

result<join_input::location> join_input::locate(const model::signal_values& params) const {
  location where;
  const auto* date_key = model::date_key_of(trigger_);
  for (const auto& param : mapping_.params()) {
    const auto* value = params.find(param);
    if (!value)
      return bad_request(fmt::format("it lacks the param [{}]", param));
    const auto& target = trigger_.key_params->at(where.key.size());
    const auto& text = where.key.emplace_back(model::key_text(*value));
    // Scripts paste dates without a warning, so a date must never contain syntax.
    if (&target == date_key && param != mapping_.window_param() && !model::day_of_key(text)
        && (model::is_built_in_date_key(target) || !model::origin::is_plain_word(text)))
      return bad_request(fmt::format("its param [{}] is not a date such as 20260105", param));
  }
  where.member = TUTTI_TRY(members_.member_of(params));
  if (mapping_.time_key()) {
    const auto& param = mapping_.params()[time_key_];
    const auto period = mapping_.window_param().empty()
                          ? model::parse_window(mapping_.key_unit(), where.key[time_key_])
                          : members_.days_of(where.member);
    if (!period)
      return bad_request(
        fmt::format("its param [{}] is not a {}", param, to_string(mapping_.key_unit())));
    if (!slides_ && !members_.fits_into(mapping_.key_unit()))
      return bad_request(fmt::format("the periods of its param [{}] do not fit into a {}; to read "
                                     "all that overlap, use from and to instead of within",
                                     param, to_string(mapping_.key_unit())));
    where.day = period->first;
    where.key[time_key_] = model::window_key(mapping_.key_unit(), where.day);
  }
  // Rejects the event if its key would have too many members.
  TUTTI_TRY(members_.count(window_of(where.key)));
  return where;
}

/// Whether the event's period ends before the input's `since` date, so that no key reads it.
bool join_input::is_before_series(const location& where) const {
  const auto days = members_.days_of(where.member);
  return days && days->last < model::day_of_key(mapping_.options().since.value_or(""));
}

/// The earliest key whose window has the event.
join_key join_input::first_reader(const location& where) const {
  if (!slides_)
    return where.key;
  const auto day = mapping_.keys_reading({.first = where.day, .last = where.day}).first;
  return key_on(where.key, implies_key(day, where.day) ? day : mapping_.shifted(day, 1).first);
}

std::string join_input::series_of(const join_key& key) const {
  std::string join;
  for (std::size_t i = 0; i < std::min(key.size(), mapping_.params().size()); ++i)
    if (!slides_ || i != time_key_)
      append_join_part(join, key[i]);
  return join;
}

std::string join_input::prefix_of(const join_key& key, std::int64_t day) const {
  auto join = series_of(key);
  if (slides_)
    append_join_part(join, model::window_key(mapping_.key_unit(), day));
  else if (mapping_.params().empty())
    append_join_part(join, {}); // An empty join would have no row in the index.
  return join;
}

std::string join_input::join_of(const location& where) const {
  auto join = prefix_of(where.key, where.day);
  for (const auto& value : where.member)
    append_join_part(join, value);
  return join;
}

/// Parses a join, as the reverse of `join_of`.
join_input::location join_input::location_of(std::string_view join) const {
  location where;
  for (auto colon = join.find(':'); colon != std::string_view::npos; colon = join.find(':')) {
    std::size_t size = 0;
    std::from_chars(join.data(), join.data() + colon, size);
    auto& parts = where.key.size() < mapping_.params().size() ? where.key : where.member;
    join.remove_prefix(colon + 1 + parts.emplace_back(join.substr(colon + 1, size)).size());
  }
  invariant(where.key.size() == mapping_.params().size(), "a held event has each of its keys");
  // A join has the sliding key last. Move it back to its position among the key params.
  if (slides_)
    std::rotate(where.key.begin() + static_cast<std::ptrdiff_t>(time_key_), where.key.end() - 1,
                where.key.end());
  auto period = members_.days_of(where.member);
  if (!period && mapping_.time_key())
    period = model::parse_window(mapping_.key_unit(), where.key[time_key_]);
  where.day = period ? period->first : 0;
  return where;
}

model::day_window join_input::window_of(const join_key& key) const {
  const auto days = mapping_.time_key() && time_key_ < key.size() ? mapping_.days_of(key[time_key_])
                                                                  : std::nullopt;
  return days ? members_.whole_periods(*days) : model::day_window{};
}

join_key join_input::key_on(join_key key, std::int64_t day) const {
  invariant(slides_, "only a sliding key moves");
  key.at(time_key_) = model::window_key(mapping_.key_unit(), day);
  return key;
}

/// The joins of all events that the key reads from this input.
held_events::range join_input::range_of(const join_key& key) const {
  if (key.size() < mapping_.params().size())
    return {.first = series_of(key), .last = series_of(key)};
  const auto days = window_of(key);
  return {.first = prefix_of(key, days.first), .last = prefix_of(key, days.last)};
}

result<std::optional<std::int64_t>> join_input::incomplete_until(const held_events& held,
                                                                 const join_key& key) const {
  const std::optional<std::int64_t> unknown;
  if (!slides_ || mapping_.window_param().empty() || mapping_.allows_gaps() || mapping_.is_so_far())
    return unknown;
  const auto days = window_of(key);
  for (auto day = days.last; day >= days.first; --day) {
    const auto period = members_.whole_periods({.first = day, .last = day});
    if (!members_.has_periods(period))
      continue;
    const auto events = TUTTI_TRY(held.list(
      name(), {.first = prefix_of(key, period.first), .last = prefix_of(key, period.last)}, 1));
    return events.empty() ? std::optional{mapping_.keys_reading(period).last} : unknown;
  }
  return unknown;
}

result<bool> join_input::may_be_ready(const held_events& held, const join_key& key) const {
  if (members_.is_trivial() || mapping_.allows_gaps() || mapping_.is_so_far())
    return true;
  const auto total = members_.count(window_of(key));
  return total ? held.has_at_least(name(), range_of(key), *total) : result<bool>{false};
}

/// Whether an event in the window of the key `key_day` shows that this key should run at all. With
/// a business calendar, a closed day gets a run only for data of its own day. So Friday's event
/// starts no run for Saturday, although it is in Saturday's window.
bool join_input::implies_key(std::int64_t key_day, std::int64_t event_day) const {
  if (!slides_ || mapping_.key_unit() != model::period_unit::day)
    return true;
  const auto is_business_day = !trigger_.calendar || trigger_.calendar->is_business_day(key_day);
  if (mapping_.options().to.value_or(0) != 0)
    return is_business_day;
  return event_day == key_day || (is_business_day && members_.is_open(key_day));
}

result<input_events> join_input::events_of(const held_events& held, const join_key& key) const {
  input_events found;
  // The simple case: the key needs one event.
  if (members_.is_trivial() || key.size() < mapping_.params().size()) {
    for (const auto& entry : TUTTI_TRY(held.list(name(), range_of(key), 1))) {
      found.events.push_back({.seq_id = entry.seq_id});
      found.is_ready = found.implies_key = !entry.is_withdrawal || mapping_.params().empty();
      found.progress = found.is_ready ? "" : "withdrawn";
    }
    return found;
  }
  const auto days = window_of(key);
  auto expected = members_.members(days);
  if (!expected)
    return input_events{.progress = expected.error().message};
  std::ranges::sort(*expected);
  const auto key_day
    = model::parse_window(mapping_.key_unit(), key.at(time_key_)).value_or(days).first;
  // The last day that the previous key reads too.
  const auto read_before = slides_ ? mapping_.days_of(mapping_.shifted(key_day, -1).first).last
                                   : -1;
  member_states states;
  // An earlier declaration may have left entries for other members, so this reads more than a
  // window can have, and skips those.
  for (const auto& entry :
       TUTTI_TRY(held.list(name(), range_of(key), 2 * model::rollup_members_max))) {
    auto where = location_of(entry.join);
    if (members_.is_open(where.day) && !std::ranges::binary_search(*expected, where.member))
      continue;
    found.events.push_back(
      {.seq_id = entry.seq_id, .has_earlier_reader = where.day <= read_before});
    found.implies_key = found.implies_key || implies_key(key_day, where.day);
    states.emplace(std::move(where.member), entry.is_withdrawal);
  }
  if (expected->empty())
    found.is_ready = !members_.has_periods(days);
  else if (mapping_.allows_gaps())
    TUTTI_TRY(check_closed(held, key, *expected, states, found));
  else
    TUTTI_TRY(check_complete(held, key, states, found));
  return found;
}

/// Sets `found.is_ready` for a window that allows gaps. It is ready once its last period is
/// complete, or a later event *closes* it.
status join_input::check_closed(const held_events& held, const join_key& key,
                                const std::vector<rollup_member>& expected,
                                const member_states& states, input_events& found) const {
  const auto& last_period = expected.back().front();
  found.is_ready = mapping_.is_so_far() || std::ranges::all_of(expected, [&](const auto& member) {
                     return member.front() != last_period || states.contains(member);
                   });
  if (found.is_ready)
    return unit{};
  // A date in the future that was withdrawn as a mistake must not close each window before it.
  const auto later = TUTTI_TRY(held.first_with_data(
    name(), {.first = range_of(key).last + held_events::after_all, .last = series_of(key)}));
  found.is_ready = later.has_value();
  if (later)
    found.closing_seq_id = later->seq_id;
  else
    found.progress = fmt::format("{} of {}, needs {} or a later partition", states.size(),
                                 expected.size(), last_period);
  return unit{};
}

/// Sets `found.is_ready` for a window that needs all its members, and otherwise describes what it
/// lacks.
status join_input::check_complete(const held_events& held, const join_key& key,
                                  const member_states& states, input_events& found) const {
  const auto days = window_of(key);
  const auto has = [&](const rollup_member& member) {
    const auto state = states.find(member);
    return state != states.end() && !state->second;
  };
  const auto until = mapping_.is_so_far() && !states.empty() ? states.rbegin()->first.front() : "";
  const auto progress = TUTTI_TRY(members_.progress(days, has, until));
  found.is_ready = progress.is_complete();
  if (found.is_ready)
    return unit{};
  found.progress = progress.text();
  if (std::ranges::any_of(states, &member_states::value_type::second))
    found.progress += "; withdrawn partitions count as absent";
  if (!slides_ || mapping_.window_param().empty() || mapping_.options().since)
    return unit{};
  // If the window starts before the oldest event, it may never fill. Suggest the option that fixes
  // this.
  for (const auto& oldest :
       TUTTI_TRY(held.list(name(), held_events::with_prefix(series_of(key)), 1)))
    if (const auto day = location_of(oldest.join).day; day > days.first)
      found.progress += fmt::format("; if the series starts on {0}, add since: {0}",
                                    model::iso_date_of(day));
  return unit{};
}

} // namespace tutti::engine
