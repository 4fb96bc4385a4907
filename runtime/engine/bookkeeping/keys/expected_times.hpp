#pragma once

#include "runtime/cron/schedule.hpp"
#include "runtime/engine/bookkeeping/keys/expected_keys.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace tutti::engine {

/// Iterates over the times at which a workflow is expected to run, within the range of a
/// `key_selection`. That includes times from before its triggers came into force. It reads no rows.
/// Call `seek`, and then `next` until it returns nothing.
class expected_times {
public:
  /// @param subscribed gives the intervals without a start their phase
  static result<expected_times> make(const model::workflow& definition,
                                     const key_selection& selection, time_ms subscribed);

  /// Sets the range to [`begin`, `end`), and continues after the cursor `after`.
  void seek(time_ms begin, time_ms end, key_cursor after);

  /// Sets `time`, `cursor`, `day` and `interval_start`. `time.key` is the same for all triggers
  /// that fire together.
  std::optional<expected_key> next();

  /// The entry for one known time of a trigger.
  expected_key at(key_cursor time) const;

  /// Leaves out the further times of the trigger at this position, until the next `seek`.
  void drop_trigger(std::int64_t position);

  /// The number of times with a RUN_TS in (`after`, `until`], within the range.
  std::int64_t count(time_ms after, time_ms until);

  /// How far `time.key` can be outside the range.
  time_ms key_margin() const;

private:
  /// One time trigger.
  struct source {
    std::int64_t position = 0; ///< among the definition's triggers, counted from 1
    cron::trigger trigger{};
    cron::schedule times{};
    cron::zone zone{};
    time_ms period = 0;              ///< of an interval
    bool has_interval_dates = false; ///< it has `backfill_by_interval_start`
    time_ms after = 0;               ///< the range has the RUN_TS in (`after`, `last`]
    time_ms last = 0;
    std::vector<time_ms> times_of_day{}; ///< since midnight; empty until they are needed

    /// The jitter, by which the trigger fires later than the time that the schedule names.
    time_ms delay() const { return times.delay_s() * 1000; }

    /// An interval without a start time. Its times depend on when the trigger was activated.
    bool is_floating() const { return period != 0 && !trigger.start_ms; }

    std::int64_t count(time_ms from, time_ms until);
    std::int64_t count_on_day(time_ms midnight, time_ms first, time_ms until);
  };

  status add_source(const model::time_trigger& written, std::int64_t position, time_ms subscribed);
  void enqueue(std::size_t index, time_ms after, bool is_own_time);
  std::int64_t first_day_after(time_ms run_ts) const;
  expected_key time_of_day(std::int64_t day) const;
  expected_key time_of(const source& from, time_ms run_ts) const;

  std::string workflow_id_;
  key_selection selection_;
  cron::zone zone_;
  std::optional<model::business_calendar> working_days_; ///< of a daily selection
  std::vector<source> sources_;
  std::set<std::pair<time_ms, std::size_t>> upcoming_; ///< the next RUN_TS of each source
  std::int64_t next_day_ = 0;
  std::int64_t end_day_ = 0;
};

/// The day that the clocks of a zone show.
std::int64_t day_in_zone(const cron::zone& zone, time_ms time);

/// The first moment of that day.
time_ms midnight_in_zone(const cron::zone& zone, std::int64_t day);

/// The local start of the data interval of a run. Empty if it has none.
std::string interval_start_label(const cron::trigger& trigger, time_ms run_ts,
                                 const cron::zone& zone);

} // namespace tutti::engine
