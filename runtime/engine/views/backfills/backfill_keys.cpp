#include "runtime/engine/views/backfills/backfill_keys.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/signal/rows.hpp"
#include "runtime/engine/signal/state.hpp"
#include "runtime/engine/start/key_defaults.hpp"
#include "runtime/engine/start/key_params.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace tutti::engine::views {

namespace {

constexpr time_ms recorded_day_ms = 86'400'000;
constexpr int records_of_date_max = 1000;

std::string recorded_value(const key_record& record, const std::string& name) {
  const auto* value = record.key.values.find(name);
  return value ? *value : std::string{};
}

bool is_done_or_busy(const key_record& record) {
  return record.is_busy() || (record.last && record.last->state == time_state::succeeded);
}

/// Whether the recent events of several dates have had that value.
result<bool> is_recurring_value(const row_reader& reader, const std::string& workflow_id,
                                const std::string& name, const std::string& value) {
  std::set<time_ms> dates;
  auto left = 10 * records_of_date_max;
  const auto visit = [&](std::string_view, const key_record& record) {
    if (record.has_offers() && recorded_value(record, name) == value)
      dates.insert(record.key.time);
    return dates.size() < 2 && --left > 0;
  };
  const auto prefix = rows::key_prefix(workflow_id, key_row::record);
  TUTTI_TRY(scan_rows_back<key_record>(reader, prefix,
                                       prefix + work_key{.kind = key_kind::sequence}.id(), visit));
  return dates.size() > 1;
}

} // namespace

recorded_keys::recorded_keys(const shard_reader& from, const model::workflow& definition,
                             backfill_plan& plan)
  : from_(from),
    definition_(definition),
    plan_(plan),
    id_(plan.workflow.workflow_id),
    rows_(from.of(workflow_entity(id_))),
    names_(defaulted_keys(definition, plan.asked.run_params)) {
  // Such a default names a part of every date, like a store, even if it is a number or a path.
  const auto has_recurring_default = [&](const std::string& name) {
    const auto value = default_of_key(definition, plan.asked.run_params, name, 0).value_or("");
    if (value.empty())
      return false;
    const auto recurs = is_recurring_value(rows_, id_, name, value);
    return recurs && *recurs;
  };
  if (std::ranges::all_of(names_, has_recurring_default))
    names_.clear();
}

result<bool> recorded_keys::apply(expected_keys& keys, backfill_slot& slot) {
  // The sweep of a large backfill owns its times before it has listed them.
  const auto is_unlisted = slot.backfill_id != 0 && slot.time.state == time_state::pending;
  if (names_.empty() || (!slot.missing() && !is_unlisted))
    return true;
  auto records = TUTTI_TRY(records_of(slot.day));
  const auto names = keys_from_events(slot, slot.day, records);
  if (names.empty())
    return true;
  if (records.empty()) {
    // A schedule runs without events too.
    if (definition_.time_triggers)
      return true;
    skipped_.push_back(slot.time.label);
    skipped_key_ = names.front();
    return false;
  }
  const auto repeats_work = !plan_.variant.empty();
  if (!repeats_work && std::ranges::all_of(records, is_done_or_busy))
    records.resize(1);
  if (records.size() > 1) {
    refuse(slot, names.front(),
           fmt::format(
             "that date has several, such as [{}] and [{}], of which you can withdraw a wrong one",
             recorded_value(records[0], names.front()), recorded_value(records[1], names.front())));
    return true;
  }
  if (!repeats_work)
    TUTTI_TRY(keys.adopt(slot, records.front()));
  if (slot.time.state == time_state::pending)
    TUTTI_TRY(take_params(slot, records.front(), names));
  return true;
}

/// The keys of the day that have events, and that agree with the params of the request.
result<std::vector<key_record>> recorded_keys::records_of(std::int64_t day) const {
  std::vector<key_record> offered;
  auto left = records_of_date_max;
  const auto visit = [&](std::string_view, key_record&& record) {
    const auto agrees = [&](const auto& value) {
      const auto* param = plan_.asked.run_params.find(value.first);
      return !param || model::key_text({literal_key(param)}) == value.second;
    };
    if (record.has_offers() && std::ranges::all_of(record.key.values, agrees))
      offered.push_back(std::move(record));
    return --left > 0;
  };
  const auto prefix = rows::key_prefix(id_, key_row::record);
  TUTTI_TRY(scan_rows<key_record>(rows_, prefix + first_key_id(day * recorded_day_ms),
                                  prefix + first_key_id(day * recorded_day_ms + 1), visit));
  std::vector<key_record> records;
  for (auto& record : offered) {
    const auto is_gone = TUTTI_TRY(is_withdrawn(record));
    if (!is_gone)
      records.push_back(std::move(record));
  }
  return records;
}

result<bool> recorded_keys::is_withdrawn(const key_record& record) const {
  for (const auto& [signal, seq_id] : record.offered) {
    const auto event = TUTTI_TRY(read_row<stored_signal>(from_.of(signal_entity(signal)),
                                                         rows::signal_instance(signal, seq_id)));
    if (event && event->is_withdrawn)
      return true;
  }
  return false;
}

/// Also removes the records of other parts than the defaults select.
std::vector<std::string> recorded_keys::keys_from_events(const backfill_slot& slot,
                                                         std::int64_t day,
                                                         std::vector<key_record>& records) {
  std::vector<std::string> names;
  for (const auto& name : names_) {
    const auto planned = default_of_key(definition_, plan_.asked.run_params, name, day);
    const auto is_fixed
      = planned && planned == default_of_key(definition_, plan_.asked.run_params, name, day + 1);
    // A pattern covers all files of its date.
    if (!is_fixed && (records.empty() || (planned && planned->find('*') != std::string::npos)))
      continue;
    const auto first = records.empty() ? std::string{} : recorded_value(records.front(), name);
    if (is_file_name(first) || (planned && (planned->empty() || is_file_name(*planned)))) {
      names.push_back(name);
      continue;
    }
    std::erase_if(records, [&](const auto& record) {
      return planned && recorded_value(record, name) != *planned;
    });
    // A number may name a delivery as well as a part.
    if (planned && records.empty() && !first.empty() && digits_at(first, 0) == first.size())
      refuse(slot, name,
             fmt::format("that date has [{}], but the default is [{}]", first, *planned));
  }
  return names;
}

status recorded_keys::take_params(backfill_slot& slot, const key_record& record,
                                  const std::vector<std::string>& names) {
  // A backfill that the defaults serve also works with members of protocol 5.
  if (std::ranges::all_of(names, [&](const std::string& name) {
        return default_of_key(definition_, plan_.asked.run_params, name, slot.day)
               == recorded_value(record, name);
      }))
    return unit{};
  const auto key = record.key.id();
  const auto offer = TUTTI_TRY(read_row<start_run>(rows_, rows::of_key(id_, key_row::offer, key)));
  const auto kept
    = TUTTI_TRY(read_row<key_request>(rows_, rows::of_key(id_, key_row::request, key)));
  auto recorded = offer ? offer->request.run_params.value_or(model::param_map{})
                        : kept.value_or(key_request{}).run_params;
  const auto is_date_key = [&](const std::string& name) {
    return model::is_date_key_name(name) && !model::is_built_in_date_key(name);
  };
  // The date keeps the spelling of the event.
  recorded.erase_if([&](const auto& param) {
    return plan_.asked.run_params.contains(param.first)
           || (std::ranges::count(names, param.first) == 0 && !is_date_key(param.first));
  });
  // A start omits no key, unless it has used the default.
  for (const auto& name : names)
    if (!recorded.contains(name)
        && default_of_key(definition_, {}, name, slot.day) != recorded_value(record, name))
      refuse(slot, name, "the event of that date had no such key");
  slot.time.event_params = std::move(recorded);
  return unit{};
}

void recorded_keys::refuse(const backfill_slot& slot, const std::string& name,
                           const std::string& cause) {
  if (!plan_.refusal)
    plan_.refusal = bad_request(fmt::format(
      "cannot backfill {0} of workflow [{1}]: start_on takes [{2}] from an event, and {3}; set it "
      "with -p {2}=VALUE, which may refer to the date, or restart the runs that those dates have",
      slot.time.label, id_, name, cause));
}

void recorded_keys::finish() {
  const auto is_future = [](const auto& slot) { return slot.status == key_status::future; };
  if (!skipped_.empty() && plan_.asked.after == 0 && std::ranges::all_of(plan_.slots, is_future))
    refuse({.time = {.label = skipped_.front()}}, skipped_key_, "no date of the range has one");
  else if (!skipped_.empty())
    plan_.warnings.push_back(fmt::format(
      "{}{} is skipped, because it has no event that sets [{}]", skipped_.front(),
      skipped_.size() > 1 ? fmt::format(" (and {} more)", skipped_.size() - 1) : "", skipped_key_));
  if (plan_.refusal)
    plan_.warnings.push_back(plan_.refusal->message);
}

} // namespace tutti::engine::views
