#include "runtime/engine/views/backfill.hpp"
#include "runtime/engine/views/rows.hpp"

#include <algorithm>
#include <map>
#include <set>

/// What has served the times of a plan: a stored backfill, a run with the request id of the time,
/// or a scheduled run of a trigger that has changed since.
namespace tutti::engine::views {

namespace {

constexpr time_ms backfill_day_ms = 86'400'000;
/// The newest runs among which those of earlier triggers are looked for.
constexpr std::size_t scheduled_runs_searched = 20'000;

class served_search {
public:
  served_search(const shard_reader& from, backfill_plan& plan)
    : from_(from),
      reader_(from.of(workflow_entity(plan.asked.workflow_id))),
      id_(plan.asked.workflow_id),
      plan_(plan) {}

  status run() {
    if (auto ok = find_in_backfills(); !ok)
      return ok;
    if (auto ok = find_by_request_id(); !ok)
      return ok;
    if (std::ranges::none_of(plan_.slots, &backfill_slot::missing))
      return unit{};
    if (auto ok = is_scheduled() ? find_scheduled_runs() : status{unit{}}; !ok)
      return ok;
    warn_about_days();
    return warn_about_retention();
  }

private:
  bool is_scheduled() const { return !plan_.asked.daily && plan_.variant.empty(); }

  bool in_range(time_ms time) const { return plan_.begin <= time && time < plan_.end; }

  status find_in_backfills() {
    const auto backfills = read_backfills(reader_, id_);
    if (!backfills)
      return backfills.error();
    std::map<std::int64_t, backfill_slot*> by_key;
    for (auto& slot : plan_.slots)
      by_key.emplace(slot.time.key, &slot);
    const auto first = std::min(by_key.begin()->first, plan_.begin - backfill_day_ms);
    const auto last = std::max(by_key.rbegin()->first, plan_.end + backfill_day_ms);
    for (const auto& backfill : *backfills) {
      if (backfill.spec.variant != plan_.variant)
        continue;
      const auto same_kind = backfill.spec.daily == plan_.asked.daily;
      status taken = unit{};
      const auto visit = [&](backfill_time&& time) {
        if (const auto at = same_kind ? by_key.find(time.key) : by_key.end(); at != by_key.end())
          taken = take_owned(*at->second, backfill.id, std::move(time));
        else if (time.state != time_state::stopped && (!same_kind || in_range(time.run_ts)))
          other_days_.insert(time.label.substr(0, day_length));
        return static_cast<bool>(taken);
      };
      if (auto ok = scan_backfill_times(reader_, id_, backfill, first, last, visit); !ok || !taken)
        return ok ? taken : ok;
    }
    return unit{};
  }

  status take_owned(backfill_slot& slot, std::int64_t backfill_id, backfill_time time) {
    auto owned = owned_slot(reader_, plan_.workflow, backfill_id, std::move(time));
    if (!owned)
      return owned.error();
    slot = std::move(*owned);
    return unit{};
  }

  status find_by_request_id() {
    for (auto& slot : plan_.slots) {
      if (slot.served)
        continue;
      const auto known = read_row<rows::run_reference>(reader_,
                                                       rows::request(id_, slot.time.request_id));
      if (!known)
        return known.error();
      if (auto ok = *known ? take_instance(slot, (*known)->instance_id) : status{unit{}}; !ok)
        return ok;
    }
    return unit{};
  }

  status take_instance(backfill_slot& slot, std::int64_t instance) {
    const auto [begin, end] = rows::range_of_prefix(rows::runs_prefix('S', id_, instance));
    const auto latest = read_last_row<run_summary>(reader_, begin, end);
    if (!latest)
      return latest.error();
    // Retention has removed it in between.
    if (!*latest)
      return unit{};
    instances_.insert(instance);
    slot.served = true;
    slot.time.instance_id = instance;
    slot.time.state = time_state_of(**latest);
    slot.restartable = slot.failed();
    return unit{};
  }

  status find_scheduled_runs() {
    std::multimap<time_ms, backfill_slot*> missing;
    for (auto& slot : plan_.slots)
      if (slot.missing())
        missing.emplace(slot.period_begin, &slot);
    const auto oldest = std::min(missing.begin()->first, plan_.begin);
    std::vector<std::pair<std::int64_t, time_ms>> scheduled;
    std::size_t searched = 0;
    const auto collect = [&](std::string_view key, run_summary&& summary) {
      const auto run = rows::parse_run_key(key).value_or(rows::run_key{});
      if (summary.planned_time >= oldest && !instances_.contains(run.instance_id))
        scheduled.emplace_back(run.instance_id, summary.planned_time);
      return ++searched < scheduled_runs_searched && summary.create_time >= oldest;
    };
    const auto first = rows::runs_prefix('S', id_, first_stored_instance());
    const auto last = rows::runs_prefix('S', id_, plan_.workflow.latest_instance_id + 1);
    if (auto ok = scan_rows_back<run_summary>(reader_, first, last, collect); !ok)
      return ok;
    for (const auto& [instance, planned] : scheduled) {
      auto at = missing.upper_bound(planned);
      if (at == missing.begin() || planned >= (--at)->second->period_end) {
        if (in_range(planned))
          other_times_.insert(planned);
        continue;
      }
      if (auto ok = take_instance(*at->second, instance); !ok)
        return ok;
      missing.erase(at);
    }
    return unit{};
  }

  /// A scan from here on steps over few erased rows.
  std::int64_t first_stored_instance() const {
    const auto& retention = plan_.workflow.retention;
    return retention.kept_count > 0 ? retention.lowest_kept : retention.cursor + 1;
  }

  bool has_other_run(const backfill_slot& slot) const {
    const auto near = other_times_.lower_bound(slot.time.run_ts - backfill_day_ms + 1);
    return other_days_.contains(slot.time.label.substr(0, day_length))
           || (near != other_times_.end() && *near < slot.time.run_ts + backfill_day_ms);
  }

  void warn_about_days() {
    warn([&](const backfill_slot& slot) { return has_other_run(slot); },
         "the same day already has a run for another time, from an earlier schedule or backfill");
  }

  status warn_about_retention() {
    const auto& retention = plan_.workflow.retention;
    const auto count = std::ranges::count_if(plan_.slots, &backfill_slot::missing);
    if (const auto kept = retention.policy.max_runs; kept != 0 && count > kept)
      plan_.warnings.push_back("retention keeps only the newest " + std::to_string(kept)
                               + " runs, so it will remove runs of this backfill and their logs");
    if (!is_scheduled() || retention.cursor <= plan_.workflow.deleted_instance_id)
      return unit{};
    const auto schedule = read_schedule(from_, id_);
    if (!schedule)
      return schedule.error();
    if (*schedule)
      warn(
        [&](const backfill_slot& slot) {
          return slot.time.run_ts > (*schedule)->subscribed && slot.time.run_ts < (*schedule)->due;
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

  static constexpr std::size_t day_length = 10; ///< of `2026-01-31`

  const shard_reader& from_;
  const row_reader& reader_;
  const std::string& id_;
  backfill_plan& plan_;
  std::set<std::int64_t> instances_; ///< that serve a slot
  /// Of runs in the range that serve no slot.
  std::set<std::string> other_days_;
  std::set<time_ms> other_times_;
};

} // namespace

status find_served_times(const shard_reader& from, backfill_plan& plan) {
  if (plan.slots.empty())
    return unit{};
  return served_search{from, plan}.run();
}

result<backfill_slot> owned_slot(const row_reader& reader, const workflow_state& workflow,
                                 std::int64_t backfill_id, backfill_time time) {
  backfill_slot out{.time = std::move(time), .served = true, .backfill_id = backfill_id};
  const auto removed = expiry_of(workflow, out.time.instance_id, reader);
  const auto restartable = out.failed() ? can_restart(out.time, workflow, reader)
                                        : result<bool>{false};
  if (!removed || !restartable)
    return removed ? restartable.error() : removed.error();
  out.removed = removed->has_value();
  out.restartable = *restartable;
  return out;
}

} // namespace tutti::engine::views
