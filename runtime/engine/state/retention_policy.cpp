#include "runtime/engine/state/retention_policy.hpp"

#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/model/durations.hpp"

#include <algorithm>

// Predicts what a change of a workflow's retention would remove. Removal is permanent, so a shorter
// policy needs the permission to delete, and takes effect only after a grace period in which the
// user can undo it.
//
// The prediction counts the instances that the new policy removes and the old one keeps.
// `removal_count` models the rule of the retention sweep on the oldest summaries, and estimates the
// rest by bisection, so a long history costs a bounded number of reads. During a grace period, a
// further change is compared with the policy that is still in force.
namespace tutti::engine {

namespace {

constexpr std::int64_t preview_runs_max = 10'000;

/// Whether `after` can remove a run earlier than `before` does.
bool has_lower_retention_limit(const retention_policy& before, const retention_policy& after) {
  if (after.max_age_ms == model::forever_ms && after.max_runs == 0)
    return false;
  return after.max_age_ms < before.max_age_ms || after.min_runs < before.min_runs
         || (after.max_runs != 0 && (before.max_runs == 0 || after.max_runs < before.max_runs))
         // A shorter `keep_failed` matters only if another limit would remove a failed run within
         // it.
         || (after.keep_failed_ms < before.keep_failed_ms
             && (after.max_runs != 0 || after.max_age_ms < before.keep_failed_ms));
}

/// Counts the instances that one policy has removed at a time and another one has not.
class removal_count {
public:
  removal_count(const workflow_state& state, const retention_policy& before,
                const retention_policy& after, time_ms time, const row_reader& reader)
    : state_(state),
      before_(before),
      after_(after),
      time_(time),
      reader_(reader),
      unfinished_above_(state.queued_count + state.active_count) {}

  /// Checks the oldest instances one by one, and estimates the others.
  result<retention_change> make() {
    const auto& retention = state_.retention;
    // Starts at the oldest instance that still exists. Each instance is judged by its latest run.
    const auto first = retention.kept_count > 0
                         ? retention.lowest_kept
                         : std::max(retention.cursor, state_.deleted_instance_id) + 1;
    std::int64_t visited = 0;
    std::int64_t instance = 0;
    run_summary latest;
    const auto ok = scan_rows<run_summary>(
      reader_, rows::runs_prefix('S', state_.workflow_id, first),
      rows::runs_prefix('S', state_.workflow_id, state_.latest_instance_id + 1),
      [&](std::string_view key, run_summary run) {
        const auto number = rows::parse_run_key(key).value_or(rows::run_key{}).instance_id;
        if (instance != 0 && number != instance)
          count(instance, latest);
        instance = number;
        latest = std::move(run);
        return ++visited < preview_runs_max;
      });
    TUTTI_TRY(ok);
    if (instance != 0)
      count(instance, latest);
    retention_change out{.instances = count_, .effective_time = time_};
    if (visited < preview_runs_max)
      return out;
    const auto counted = std::max(instance, retention.cursor);
    const auto by_after = TUTTI_TRY(last_removed(after_, counted));
    const auto by_before = TUTTI_TRY(last_removed(before_, counted));
    out.instances += std::max<std::int64_t>(0, by_after - by_before);
    out.estimated = true;
    return out;
  }

private:
  // A failed run that blocks the queue is never removed.
  void count(std::int64_t instance, const run_summary& run) {
    if (!is_terminal(run.status))
      --unfinished_above_;
    else if (removes(after_, instance, run) && !removes(before_, instance, run)
             && (blocking_epoch(state_) == 0 || !blocks(state_, run)))
      ++count_;
  }

  bool removes(const retention_policy& policy, std::int64_t instance,
               const run_summary& run) const {
    // The number of newer instances that have finished, which `min_runs` and `max_runs` refer to.
    const auto ended_above = state_.latest_instance_id - instance - unfinished_above_;
    const auto failed = run.status == model::run_status::failed
                        || run.status == model::run_status::timed_out;
    if ((policy.min_runs != 0 && ended_above < policy.min_runs)
        || (failed && run.end_time + policy.keep_failed_ms > time_))
      return false;
    return run.end_time + policy.max_age_ms <= time_
           || (policy.max_runs != 0 && ended_above >= policy.max_runs);
  }

  /// Estimates the highest instance above `low` that the policy removes. It bisects, and assumes
  /// that each instance has succeeded at the time of its creation.
  result<std::int64_t> last_removed(const retention_policy& policy, std::int64_t low) const {
    for (auto high = state_.latest_instance_id - unfinished_above_; low < high;) {
      const auto middle = high - (high - low) / 2;
      const auto first_run
        = TUTTI_TRY(read_row<run_summary>(reader_, rows::summary(state_.workflow_id, middle, 1)));
      run_summary assumed;
      assumed.end_time = first_run ? first_run->create_time : 0;
      if (removes(policy, middle, assumed))
        low = middle;
      else
        high = middle - 1;
    }
    return low;
  }

  const workflow_state& state_;
  const retention_policy& before_;
  const retention_policy& after_;
  time_ms time_;
  const row_reader& reader_;
  std::int64_t unfinished_above_; ///< the unfinished runs that the scan has not passed yet
  std::int64_t count_ = 0;
};

/// Nothing unless `after` is shorter than `before`.
result<std::optional<retention_change>>
preview_retention(const workflow_state& state, const retention_policy& before,
                  const retention_policy& after, time_ms effective_time, const row_reader& reader) {
  if (!has_lower_retention_limit(before, after))
    return std::optional<retention_change>{};
  return std::optional{
    TUTTI_TRY(removal_count{state, before, after, effective_time, reader}.make())};
}

std::string remaining_grace_text(time_ms ms) {
  constexpr time_ms minute = 60'000;
  constexpr time_ms hour = 60 * minute;
  if (ms >= 2 * hour)
    return std::to_string((ms + minute) / hour) + "h";
  return ms >= 2 * minute ? std::to_string((ms + 1000) / minute) + "min"
                          : std::to_string((ms + 999) / 1000) + "s";
}

} // namespace

retention_policy declared_retention(const std::optional<model::retention>& own,
                                    const retention_policy& for_all) {
  if (!own)
    return for_all;
  auto age = [](const std::optional<model::parsable_long>& given, time_ms otherwise) {
    return given ? model::retention_age_ms(*given).value_or(model::forever_ms) : otherwise;
  };
  return {.max_age_ms = age(own->max_age, for_all.max_age_ms),
          .keep_failed_ms = age(own->keep_failed, for_all.keep_failed_ms),
          .max_runs = own->max_runs.value_or(for_all.max_runs),
          .min_runs = own->min_runs.value_or(for_all.min_runs)};
}

retention_policy longer_retention(const retention_policy& a, const retention_policy& b) {
  return {.max_age_ms = std::max(a.max_age_ms, b.max_age_ms),
          .keep_failed_ms = std::max(a.keep_failed_ms, b.keep_failed_ms),
          .max_runs = a.max_runs == 0 || b.max_runs == 0 ? 0 : std::max(a.max_runs, b.max_runs),
          .min_runs = std::max(a.min_runs, b.min_runs)};
}

result<retention_plan> plan_retention_change(const workflow_state& state,
                                             const std::optional<model::retention>& next,
                                             const retention_policy& for_all,
                                             retention_timing timing, const row_reader& reader) {
  const auto& own = state.snapshot.properties.retention;
  const auto& pending = state.retention.grace;
  const auto declared = declared_retention(own, for_all);
  const auto after = declared_retention(next, for_all);
  const auto has_instances = state.retention.kept_count > 0
                             || state.latest_instance_id
                                  > std::max(state.retention.cursor, state.deleted_instance_id);
  auto time = timing.now + (has_instances ? timing.grace_ms : 0);
  auto change = preview_retention(state, declared, after, time, reader);
  TUTTI_TRY(change);
  retention_plan out{.shortens = change->has_value(), .previous = declared};
  if (pending) {
    // Only a change that shortens the retention further starts the grace period again.
    if (!out.shortens)
      time = std::min(time, pending->until);
    out.previous = pending->previous;
    change = preview_retention(state, out.previous, after, time, reader);
    TUTTI_TRY(change);
  }
  out.change = std::move(*change);
  if (out.change)
    out.change->undo = pending ? pending->undo : retention_text(own);
  return out;
}

std::string retention_age_text(time_ms ms) {
  const auto seconds = ms / 1000;
  if (seconds % 86'400 == 0)
    return std::to_string(seconds / 86'400) + "d";
  return seconds % 3600 == 0 ? std::to_string(seconds / 3600) + "h" : std::to_string(seconds) + "s";
}

std::string retention_text(const std::optional<model::retention>& own) {
  std::string out;
  const auto add = [&](std::string_view key, const std::string& value) {
    out.append(out.empty() ? "" : ", ").append(key).append(": ").append(value);
  };
  if (own && own->max_age)
    add("max_age", model::written(*own->max_age));
  if (own && own->keep_failed)
    add("keep_failed", model::written(*own->keep_failed));
  if (own && own->max_runs)
    add("max_runs", std::to_string(*own->max_runs));
  if (own && own->min_runs)
    add("min_runs", std::to_string(*own->min_runs));
  return "{" + out + "}";
}

std::string retention_warning(const retention_change& change, time_ms now) {
  const auto out = std::string{"retention is shortened: "} + (change.estimated ? "about " : "")
                   + std::to_string(change.instances)
                   + (change.instances == 1 ? " instance" : " instances")
                   + " will be removed permanently";
  if (change.effective_time <= now)
    return out + ", starting now";
  return out + " in " + remaining_grace_text(change.effective_time - now)
         + "; to undo the change before then, set retention: " + change.undo;
}

} // namespace tutti::engine
