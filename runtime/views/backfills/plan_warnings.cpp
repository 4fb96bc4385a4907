#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/bookkeeping/index/run_days.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/views/backfills/backfill.hpp"
#include "runtime/views/rows.hpp"

#include <algorithm>
#include <map>

// Warns about times that count as missing but may have run, since a backfill would then process
// them twice. That happens if retention has removed the run, or if the day has a run for another
// time or with other params. While the runs from before an upgrade are still being indexed, a
// doubtful day fails the plan instead.
namespace tutti::engine::views {

namespace {

class missing_time_check {
public:
  missing_time_check(const shard_reader& from, backfill_plan& plan)
    : from_(from),
      reader_(from.of(workflow_entity(plan.asked.workflow_id))),
      id_(plan.asked.workflow_id),
      plan_(plan) {}

  status run() {
    if (std::ranges::none_of(plan_.slots, &backfill_slot::missing))
      return unit{};
    TUTTI_TRY(plan_.variant.empty() ? warn_about_days() : status{unit{}});
    return warn_about_retention();
  }

private:
  /// Compares the counters of each day that has a missing time with the plan. More runs in the
  /// counters than the plan has `served`, or more keys than it has `recorded`, mean that the day
  /// has had work which the plan does not know of.
  status warn_about_days() {
    std::map<std::int64_t, bool> has_other_key;
    std::map<std::int64_t, std::int64_t> served;
    std::map<std::int64_t, std::int64_t> recorded;
    for (const auto& slot : plan_.slots) {
      served[slot.day] += slot.served() ? 1 : 0;
      if (slot.record && slot.record->current_run())
        ++recorded[slot.record->day];
    }
    for (const auto& slot : plan_.slots) {
      const auto day = slot.day;
      if (!slot.missing() || has_other_key.contains(day))
        continue;
      const auto counts = TUTTI_TRY(read_row<run_day>(reader_, run_day_key(id_, day)));
      has_other_key[day] = counts && is_whole_day(slot) && counts->keys > recorded[day];
      if (!counts || !is_whole_day(slot) || counts->total() - counts->unkeyed <= served[day])
        continue;
      if (!plan_.workflow.keys.is_complete() && !plan_.asked.daily)
        return with_reason(
          {ec::unavailable,
           "cannot determine whether " + slot.time.label
             + " has run, because the runs from before the upgrade have not all been indexed yet; "
               "try again after the upgrade, or give the backfill a name"},
          error_reason::upgrade_pending);
      has_unrecorded_run_[day] = slot.may_have_run;
    }
    warn([&](const backfill_slot& slot) { return has_unrecorded_run_[slot.day]; },
         "a run has succeeded for that day, and has no record; retention has removed that run, or "
         "it is from before the upgrade");
    warn([&](const backfill_slot& slot) { return has_other_key[slot.day]; },
         "the same day already has a run for another time, or with other params");
    return unit{};
  }

  /// Whether the page has all times of the slot's day. Otherwise the other runs of that day may
  /// simply be for times outside the page.
  bool is_whole_day(const backfill_slot& slot) const {
    const auto cuts = [&](const std::string& bound) {
      return bound.find(':') != std::string::npos
             && bound.find(day_text(slot.day)) != std::string::npos;
    };
    const auto is_split = (plan_.has_more && slot.day == plan_.slots.back().day)
                          || (plan_.asked.after != 0 && slot.day == plan_.slots.front().day);
    return !is_split && !cuts(plan_.asked.from) && !cuts(plan_.asked.to);
  }

  status warn_about_retention() {
    const auto& retention = plan_.workflow.retention;
    const auto& keys = plan_.workflow.keys;
    const auto count = std::ranges::count_if(plan_.slots, &backfill_slot::missing);
    if (const auto kept = retention.policy.max_runs; kept != 0 && count > kept)
      plan_.warnings.push_back("retention keeps only the newest " + std::to_string(kept)
                               + " runs, so it will remove runs of this backfill and their logs");
    if (!plan_.variant.empty())
      return unit{};
    // The rest applies only if retention has removed runs. A time is then suspect if the schedule
    // was active at it, and has not recorded a gap.
    if (plan_.asked.daily || retention.cursor <= plan_.workflow.deleted_instance_id)
      return unit{};
    const auto schedule = TUTTI_TRY(read_schedule(from_, id_));
    const auto is_in_gap = [&](time_ms time) {
      return std::ranges::any_of(keys.gaps, [&](const interval_gap& gap) {
        return gap.start < time && time <= gap.end;
      });
    };
    if (schedule)
      warn(
        [&](const backfill_slot& slot) {
          const auto time = slot.time.run_ts;
          return !has_unrecorded_run_[slot.day] && time > schedule->subscribed
                 && time < schedule->due && !is_in_gap(time);
        },
        "the schedule probably ran it, and retention has removed that run");
    return unit{};
  }

  template <class Predicate>
  void warn(Predicate applies, const std::string& reason) {
    const auto matches = [&](const backfill_slot& slot) { return slot.missing() && applies(slot); };
    const auto count = std::ranges::count_if(plan_.slots, matches);
    if (count > 0)
      plan_.warnings.push_back(std::ranges::find_if(plan_.slots, matches)->time.label
                               + (count > 1 ? " (and " + std::to_string(count - 1) + " more)" : "")
                               + " counts as missing, but " + reason);
  }

  const shard_reader& from_;
  const row_reader& reader_;
  const std::string& id_;
  backfill_plan& plan_;
  std::map<std::int64_t, bool> has_unrecorded_run_; ///< by day
};

} // namespace

status add_plan_warnings(const shard_reader& from, backfill_plan& plan,
                         const model::workflow& definition) {
  if (const auto& slots = plan.slots; definition.calendar && !slots.empty())
    if (auto warning = definition.calendar->coverage_warning(slots.front().day, slots.back().day))
      plan.warnings.push_back(*std::move(warning));
  if (plan.slots.empty())
    return unit{};
  return missing_time_check{from, plan}.run();
}

} // namespace tutti::engine::views
