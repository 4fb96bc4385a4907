#include "runtime/engine/views/backfills/backfill_keys.hpp"

#include "runtime/engine/keys/key_rule.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/trigger/key_params.hpp"

#include <fmt/format.h>

#include <set>

namespace tutti::engine::views {

namespace {

/// A word such as `eu` names a part of every date, unlike a file name or a batch number.
bool is_category_word(const std::string& value) {
  return !value.empty() && value.find_first_of("0123456789./") == std::string::npos;
}

class event_key_check {
public:
  event_key_check(const shard_reader& from, const std::string& workflow_id, std::string name)
    : reader_(from.of(workflow_entity(workflow_id))),
      prefix_(rows::key_prefix(workflow_id, key_row::record)),
      name_(std::move(name)) {}

  /// Why the value of the planned key is not that of its date. Empty if nothing says so.
  result<std::string> conflict_of(const work_key& planned) const {
    constexpr time_ms one_day_ms = 86'400'000;
    const auto* own = planned.values.find(name_);
    std::string conflict;
    if (own && planned.is_dated() && is_file_of_other_day(*own, planned.time / one_day_ms))
      conflict = fmt::format("its default [{}] is a file of another date", *own);
    auto left = records_of_date_max;
    const auto visit = [&](std::string_view, const key_record& record) {
      if (has_event_with(record, own)) {
        conflict.clear();
        return false;
      }
      const auto* value = record.key.values.find(name_);
      if (value && (!own || (*value != *own && !is_category_word(*value))))
        conflict = fmt::format("that date has [{}], but the run would get {}", *value,
                               own ? "the default [" + *own + "]" : "no value");
      return --left > 0;
    };
    const auto ok = scan_rows<key_record>(reader_, prefix_ + first_key_id(planned.time),
                                          prefix_ + first_key_id(planned.time + 1), visit);
    return ok ? result<std::string>{std::move(conflict)} : ok.error();
  }

  /// Whether events have had the planned value on several dates, so that it belongs to none.
  result<bool> recurs(const work_key& planned) const {
    std::set<time_ms> dates;
    auto left = recent_records_max;
    const auto visit = [&](std::string_view, const key_record& record) {
      if (has_event_with(record, planned.values.find(name_)))
        dates.insert(record.key.time);
      return dates.size() < 2 && --left > 0;
    };
    const auto ok = scan_rows_back<key_record>(reader_, prefix_,
                                               prefix_ + work_key{.kind = key_kind::sequence}.id(),
                                               visit);
    return ok ? result<bool>{dates.size() > 1} : ok.error();
  }

private:
  static constexpr int records_of_date_max = 100;
  static constexpr int recent_records_max = 10'000;

  bool has_event_with(const key_record& record, const std::string* value) const {
    const auto* recorded = record.key.values.find(name_);
    return record.has_offers() && value && recorded && *recorded == *value;
  }

  const row_reader& reader_;
  std::string prefix_;
  std::string name_;
};

status check_event_key(const shard_reader& from, backfill_plan& plan, const key_rule& rule,
                       const std::string& name) {
  const auto& request = plan.asked;
  const event_key_check check{from, request.workflow_id, name};
  for (const auto& slot : plan.slots) {
    const auto start = slot.missing() ? rule.key_of(slot.time, request.run_params, request.daily)
                                      : std::nullopt;
    const auto conflict = start ? check.conflict_of(start->key) : std::string{};
    if (!conflict)
      return conflict.error();
    if (conflict->empty())
      continue;
    const auto recurs = check.recurs(start->key);
    if (!recurs)
      return recurs.error();
    if (!*recurs)
      plan.refusal = bad_request(fmt::format(
        "cannot backfill {0} of workflow [{1}]: start_on takes [{2}] from an event, and {3}; "
        "restart the runs of those dates, or backfill only dates that share one value, with -p "
        "{2}=VALUE",
        slot.time.label, request.workflow_id, name, *conflict));
    break;
  }
  return unit{};
}

} // namespace

status check_event_keys(const shard_reader& from, backfill_plan& plan,
                        const model::workflow& definition) {
  // The times of a schedule get the same values as its own runs.
  if (!plan.asked.daily)
    return unit{};
  for (const auto& name : constant_keys(definition, plan.asked.run_params)) {
    if (auto ok = check_event_key(from, plan, key_rule{definition}, name); !ok)
      return ok;
    if (plan.refusal) {
      plan.warnings.push_back(plan.refusal->message);
      break;
    }
  }
  return unit{};
}

} // namespace tutti::engine::views
