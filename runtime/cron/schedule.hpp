#pragma once

#include "runtime/base/error.hpp"
#include "runtime/cron/business_days.hpp"
#include "runtime/cron/next_run.hpp"
#include "runtime/model/definition.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Time triggers: when they fire (spec 07 §1, §4, §5), and the names that follow from their texts
/// (§6, §7). Instants are epoch ms and arguments.
namespace tutti::cron {

enum class trigger_kind : std::uint8_t {
  cron,
  predefined,
  interval
};

struct trigger {
  trigger_kind kind = trigger_kind::cron;
  std::optional<std::string> cron; ///< the expression; of a predefined one, `@daily` or `DAILY`
  std::optional<std::string> timezone;
  std::optional<model::parsable_long> fuzzy_max_delay;
  std::optional<std::string> interval;
  std::optional<std::int64_t> start_ms;
  bool run_in_gap = false;
  bool every_minute = false;
  std::string params_digest{}; ///< empty without params
  std::optional<std::int64_t> not_before_ms{};
  std::optional<std::int64_t> not_after_ms{};
  bool wall_clock = false;
  std::shared_ptr<const business_day_rule> business_days{}; ///< null without a calendar
};

/// The trigger of a definition.
trigger trigger_of(const model::time_trigger& x);
std::vector<trigger> triggers_of(const std::vector<model::time_trigger>& x);

/// The cron expression of `@hourly`, `@daily`, `@weekly`, `@monthly` or `@yearly`; the sign may be
/// missing, any letter case. Nothing for others.
std::optional<std::string_view> predefined_cron(std::string_view name);

/// `CronTimeTrigger(cron=0 0 * * *, timezone=null)`: what ids are made of. Stored in effect, as
/// the ids are: never change it.
std::string trigger_text(const trigger& x);

/// The id of a run: the same however often it is asked for.
std::string request_id(std::string_view workflow_id, const trigger& x, std::int64_t run_ms);

/// One for all triggers of a workflow version.
std::string triggers_uuid(const std::vector<trigger>& x);

/// How runs and their fixed delay go together.
enum class delay_rule : std::uint8_t {
  /// Every run of the expression is delayed; none is lost (ours).
  keep_all_runs,
  /// The search goes on from the delayed run: with a delay above the period, runs fall out.
  as_original
};

/// A trigger that is ready to be asked.
///
/// An interval ignores clock changes, with one exception. If it has whole days, and a clock change
/// would move a run to another local date, that run keeps the local time of the start. Otherwise
/// one date would run twice, and another never.
class schedule {
public:
  /// The first run after the instant, delay included.
  std::optional<std::int64_t> next(std::int64_t after_ms,
                                   delay_rule rule = delay_rule::keep_all_runs) const;

  /// Seconds by which every run is late; 0 without `fuzzy_max_delay`.
  std::int64_t delay_s() const { return delay_s_; }

  /// Whether it has a run for this time, which is without the delay.
  bool is_scheduled_time(std::int64_t time_ms) const;

  /// 0 for a cron expression.
  std::int64_t interval_ms() const { return interval_ms_; }

  /// Names the period of this time, if time is divided into intervals from 1970 on. Intervals of
  /// whole days follow the local date. @pre `interval_ms() != 0`
  std::int64_t period_start(std::int64_t time_ms) const;

  /// The same, but an interval also has times before its start.
  schedule extended_to_past() const;

  /// Whether the clock of its zone does not change in this period, nor within two days of it.
  bool has_fixed_offset(std::int64_t from_ms, std::int64_t until_ms) const;

  /// The same times without `not_before` and `not_after`.
  schedule unbounded() const;

private:
  friend result<schedule> make_schedule(const trigger& x, std::string_view workflow_id,
                                        std::int64_t subscribed_ms);

  std::optional<std::int64_t> next_undelayed(std::int64_t after_ms) const;
  std::optional<std::int64_t> next_multiple(std::int64_t after_ms) const;
  std::int64_t on_its_date(std::int64_t time_ms) const;
  std::optional<std::int64_t> next_match(const expression& times, std::int64_t after_ms) const;
  std::optional<std::int64_t> next_on_business_day(std::int64_t after_ms) const;

  std::shared_ptr<const business_day_rule> business_days_;
  expression expression_;
  zone zone_;
  std::int64_t start_ms_ = 0;
  std::int64_t interval_ms_ = 0; ///< 0 = by the expression
  /// Of the zone at the start, for an interval of whole days that has a zone.
  std::optional<std::int64_t> start_offset_s_;
  std::int64_t delay_s_ = 0;
  bool run_in_gap_ = false;
  bool wall_clock_ = false;
  std::optional<std::int64_t> not_before_ms_;
  std::optional<std::int64_t> not_after_ms_;
};

/// @param subscribed_ms the start of an interval trigger that names none
/// `ec::bad_request`: the expression, zone, interval or delay is bad.
result<schedule> make_schedule(const trigger& x, std::string_view workflow_id,
                               std::int64_t subscribed_ms);

/// Whether the clock of its zone skips a time at which the trigger fires, in some year.
bool meets_gap(const trigger& x);

/// Whether two of its first runs in a fixed year are so close that it needs `every_minute`.
bool needs_every_minute(const trigger& x);

/// Next runs must not be closer than this; checked for the next two runs only.
inline constexpr std::int64_t run_distance_min_ms = 120'000;
/// The same for a trigger with `every_minute`.
inline constexpr std::int64_t minute_distance_min_ms = 60'000;
inline constexpr std::int64_t delay_max_ms = 120LL * 24 * 3600 * 1000;

/// What is wrong with a trigger at push, in the order of the checks of §4; empty = nothing. The
/// caller puts the path before each, and its own text around the first (§4, last paragraph).
enum class flaw_kind : std::uint8_t {
  expression,
  timezone,
  distance,
  delay
};

struct flaw {
  flaw_kind kind;
  std::string text;
};

std::vector<flaw> check_trigger(const trigger& x, std::string_view workflow_id,
                                std::int64_t now_ms);

/// A flaw as people are told it; `flaw::text` has the words that Maestro's clients know.
std::string plain_words(const trigger& x, const flaw& found);

} // namespace tutti::cron
