#include "runtime/cron/schedule.hpp"

#include "runtime/cron/field_text.hpp"
#include "runtime/cron/jitter.hpp"
#include "runtime/cron/periods.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/model/enum_text.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace tutti::cron {

namespace {

constexpr std::int64_t schedule_day_ms = 86'400'000;

struct named_cron {
  std::string_view name; ///< upper case
  std::string_view cron;
};

constexpr std::array<named_cron, 5> predefined{{
  {"HOURLY", "0 * * * *"},
  {"DAILY", "0 0 * * *"},
  {"WEEKLY", "0 0 * * 0"},
  {"MONTHLY", "0 0 1 * *"},
  {"YEARLY", "0 0 1 1 *"},
}};

const named_cron* find_predefined(std::string_view name) {
  if (name.starts_with('@'))
    name.remove_prefix(1);
  for (const auto& x : predefined)
    if (model::equal_any_case(x.name, name))
      return &x;
  return nullptr;
}

std::string or_null(const std::optional<std::string>& x) {
  return x.value_or("null");
}

/// Milliseconds between the runs of an interval trigger.
result<std::int64_t> interval_ms(const trigger& x) {
  if (!x.interval)
    return error{ec::bad_request, "interval must not be null"};
  auto ms = model::parse_duration_ms(*x.interval);
  if (!ms)
    return ms;
  if (*ms <= 0)
    return error{ec::bad_request, "interval [" + *x.interval
                                    + "] is not a duration, expected a string such as 6 hours"};
  return ms;
}

result<expression> expression_of(const trigger& x) {
  if (!x.cron)
    return error{ec::bad_request, "Expression must not be null"};
  if (x.kind == trigger_kind::cron)
    return parse(*x.cron);
  auto cron = predefined_cron(*x.cron);
  if (!cron)
    return error{ec::bad_request, "[" + *x.cron
                                    + "] is not a predefined schedule, expected one of @hourly, "
                                      "@daily, @weekly, @monthly, @yearly"};
  return parse(*cron);
}

std::string message_of(const error& why) {
  return why.message;
}

/// `parse` reports why five fields are not a Quartz expression, so each is tried alone.
std::string invalid_field_words(const std::vector<std::string_view>& parts) {
  constexpr std::pair<std::string_view, std::string_view> names_and_values[]
    = {{"minute", "0 to 59"},
       {"hour", "0 to 23"},
       {"day", "1 to 31"},
       {"month", "1 to 12 or JAN to DEC"},
       {"weekday", "0 to 7 or MON to SUN"}};
  for (std::size_t tried = 0; tried < parts.size(); ++tried) {
    std::string alone;
    for (std::size_t i = 0; i < parts.size(); ++i)
      alone.append(i == tried ? parts[i] : "*").append(" ");
    if (parse(alone))
      continue;
    const auto& [name, values] = names_and_values[tried];
    return ": the " + std::string{name} + " [" + std::string{parts[tried]}
           + "] is invalid; expected *, or values from " + std::string{values}
           + ", with lists, steps and ascending ranges";
  }
  return {};
}

} // namespace

trigger trigger_of(const model::time_trigger& x) {
  trigger out;
  switch (x.type) {
    case model::time_trigger_type::cron:
      out.cron = x.cron;
      break;
    case model::time_trigger_type::predefined:
      out.kind = trigger_kind::predefined;
      if (x.expression)
        out.cron = std::string{model::to_string(*x.expression)};
      break;
    case model::time_trigger_type::interval:
      out.kind = trigger_kind::interval;
      out.interval = x.interval;
      out.start_ms = x.start;
      break;
  }
  out.timezone = x.timezone;
  out.run_in_gap = x.run_in_gap.value_or(false);
  out.every_minute = x.every_minute.value_or(false);
  out.fuzzy_max_delay = x.fuzzy_max_delay;
  out.not_before_ms = x.not_before;
  out.not_after_ms = x.not_after;
  out.wall_clock = x.wall_clock.value_or(false);
  if (x.calendar)
    out.business_days = std::make_shared<business_day_rule>(
      business_day_rule{.calendar = *x.calendar,
                        .on_holiday = x.on_holiday.value_or("skip"),
                        .day_of_month = x.business_day.value_or(0)});
  if (x.params && !x.params->empty())
    out.params_digest = model::name_uuid(model::json_text(*x.params));
  return out;
}

std::vector<trigger> triggers_of(const std::vector<model::time_trigger>& x) {
  std::vector<trigger> out;
  out.reserve(x.size());
  for (const auto& one : x)
    out.push_back(trigger_of(one));
  return out;
}

std::optional<std::string_view> predefined_cron(std::string_view name) {
  const auto* found = find_predefined(name);
  return found ? std::optional{found->cron} : std::nullopt;
}

std::string trigger_text(const trigger& x) {
  std::string out;
  auto zone = ", timezone=" + or_null(x.timezone);
  switch (x.kind) {
    case trigger_kind::cron:
      out = "CronTimeTrigger(cron=" + or_null(x.cron) + zone;
      break;
    case trigger_kind::predefined: {
      const auto* known = x.cron ? find_predefined(*x.cron) : nullptr;
      out = "PredefinedTimeTrigger(expression=" + (known ? std::string{known->name} : "null")
            + zone;
      break;
    }
    case trigger_kind::interval:
      out = "IntervalTimeTrigger(interval=" + or_null(x.interval)
            + ", start=" + (x.start_ms ? std::to_string(*x.start_ms) : "null");
      break;
  }
  if (x.fuzzy_max_delay)
    out += ", fuzzyMaxDelay=" + model::written(*x.fuzzy_max_delay);
  // Triggers that differ only in their params start a run each.
  if (!x.params_digest.empty())
    out += ", params=" + x.params_digest;
  if (x.not_before_ms)
    out += ", notBefore=" + std::to_string(*x.not_before_ms);
  if (x.not_after_ms)
    out += ", notAfter=" + std::to_string(*x.not_after_ms);
  if (x.wall_clock)
    out += ", wallClock=true";
  // Without the holidays: adding some must change neither the IDs of runs nor their jitter.
  if (x.business_days)
    out += ", onHoliday=" + x.business_days->on_holiday
           + ", businessDay=" + std::to_string(x.business_days->day_of_month);
  return out + (x.run_in_gap ? ", runInGap=true)" : ")");
}

std::string request_id(std::string_view workflow_id, const trigger& x, std::int64_t run_ms) {
  return model::name_uuid(std::string{workflow_id} + ":" + trigger_text(x) + ":"
                          + std::to_string(run_ms / 1000));
}

std::string triggers_uuid(const std::vector<trigger>& x) {
  std::string text = "[";
  for (const auto& one : x)
    text += (text.size() > 1 ? ", " : "") + trigger_text(one);
  return model::name_uuid(text + "]");
}

result<schedule> make_schedule(const trigger& x, std::string_view workflow_id,
                               std::int64_t subscribed_ms) {
  schedule out;
  if (x.kind == trigger_kind::interval) {
    auto ms = interval_ms(x);
    if (!ms)
      return ms.error();
    out.interval_ms_ = *ms;
    out.start_ms_ = x.start_ms.value_or(subscribed_ms);
    if (x.timezone && *ms % schedule_day_ms == 0) {
      out.zone_ = TUTTI_TRY(find_zone(*x.timezone));
      const auto start_s = std::clamp<std::int64_t>(out.start_ms_ / 1000, 0, end_of_time_s);
      out.start_offset_s_ = out.zone_.span_at(start_s).offset_s;
    }
  } else {
    auto parsed = expression_of(x);
    if (!parsed)
      return parsed.error();
    auto where = find_zone(x.timezone.value_or(""));
    if (!where)
      return where.error();
    out.expression_ = *std::move(parsed);
    out.zone_ = *where;
    out.business_days_ = x.business_days;
    out.wall_clock_ = x.wall_clock;
    out.run_in_gap_ = x.run_in_gap;
  }
  out.not_before_ms_ = x.not_before_ms;
  out.not_after_ms_ = x.not_after_ms;
  if (x.fuzzy_max_delay) {
    auto bound = delay_bound_s(*x.fuzzy_max_delay);
    if (!bound)
      return bound.error();
    out.delay_s_ = *bound > 0 ? fixed_delay_s(trigger_text(x), workflow_id, *bound) : 0;
  }
  return out;
}

std::optional<std::int64_t> schedule::next_match(const expression& times,
                                                 std::int64_t after_ms) const {
  if (wall_clock_)
    return next_wall_clock_run(times, zone_, after_ms);
  const auto regular = next_run(times, zone_, after_ms);
  const auto moved = run_in_gap_ ? next_gap_run(times, zone_, after_ms, regular) : std::nullopt;
  return moved ? moved : regular;
}

std::optional<std::int64_t> schedule::next_on_business_day(std::int64_t after_ms) const {
  // Long enough for 29 February to fall on a business day.
  constexpr auto searched_days = std::int64_t{12} * 366;
  if (after_ms / 1000 >= end_of_time_s)
    return std::nullopt;
  const auto& cron = expression_.alternatives.front();
  const period_calendar days{model::period_unit::day, zone_};
  const auto after_s = std::max<std::int64_t>(after_ms / 1000, 0);
  const auto first = wall_time_at(zone_, after_s).local_s / 86'400;
  for (auto day = first; day < first + searched_days; ++day) {
    if (!business_days_->fires_on(cron, day))
      continue;
    const auto time = next_match(on_every_day(cron),
                                 std::max(after_ms, days.start_of_day(day) * 1000 - 1));
    if (!time || *time < days.start_of_day(day + 1) * 1000)
      return time;
  }
  return std::nullopt;
}

std::optional<std::int64_t> schedule::next_undelayed(std::int64_t after_ms) const {
  if (not_before_ms_ && after_ms < *not_before_ms_)
    after_ms = *not_before_ms_ - 1;
  if (interval_ms_ == 0)
    return business_days_ ? next_on_business_day(after_ms) : next_match(expression_, after_ms);
  if (!start_offset_s_)
    return next_multiple(after_ms);
  // A clock change may have moved an earlier multiple past `after_ms`.
  auto time = next_multiple(after_ms - schedule_day_ms / 2);
  while (time && on_its_date(*time) <= after_ms)
    time = next_multiple(*time);
  return time ? std::optional{on_its_date(*time)} : std::nullopt;
}

std::int64_t schedule::on_its_date(std::int64_t time_ms) const {
  const auto epoch_s = time_ms / 1000;
  if (epoch_s <= 0 || epoch_s >= end_of_time_s)
    return time_ms;
  const auto local_s = epoch_s + *start_offset_s_;
  if (wall_time_at(zone_, epoch_s).local_s / 86'400 == local_s / 86'400)
    return time_ms;
  return find_wall_time(zone_, local_s, *start_offset_s_).epoch_s() * 1000 + time_ms % 1000;
}

std::optional<std::int64_t> schedule::next_multiple(std::int64_t after_ms) const {
  if (after_ms < start_ms_)
    return start_ms_;
  std::int64_t out = start_ms_;
  std::int64_t passed = 0;
  if (__builtin_sub_overflow(after_ms, start_ms_, &passed)
      || __builtin_mul_overflow(passed / interval_ms_ + 1, interval_ms_, &passed)
      || __builtin_add_overflow(out, passed, &out) || out >= end_of_time_s * 1000)
    return std::nullopt;
  return out;
}

std::optional<std::int64_t> schedule::next(std::int64_t after_ms, delay_rule rule) const {
  auto delay_ms = delay_s_ * 1000;
  auto out = next_undelayed(rule == delay_rule::keep_all_runs ? after_ms - delay_ms : after_ms);
  if (not_after_ms_ && out > not_after_ms_)
    return std::nullopt;
  return out ? std::optional{*out + delay_ms} : std::nullopt;
}

bool schedule::is_scheduled_time(std::int64_t time_ms) const {
  const auto delayed_ms = time_ms + delay_s_ * 1000;
  return next(delayed_ms - 1) == delayed_ms;
}

std::int64_t schedule::period_start(std::int64_t time_ms) const {
  const auto offset_ms = start_offset_s_ ? zone_.span_at(time_ms / 1000).offset_s * 1000 : 0;
  return (time_ms + offset_ms) / interval_ms_ * interval_ms_;
}

schedule schedule::extended_to_past() const {
  auto out = *this;
  if (interval_ms_ != 0)
    out.start_ms_ %= interval_ms_;
  return out;
}

schedule schedule::unbounded() const {
  auto out = *this;
  out.not_before_ms_ = out.not_after_ms_ = std::nullopt;
  return out;
}

bool schedule::has_fixed_offset(std::int64_t from_ms, std::int64_t until_ms) const {
  constexpr std::int64_t margin_s = 172'800;
  return until_ms / 1000 < end_of_time_s
         && zone_.span_at(from_ms / 1000 - delay_s_ - margin_s).end_s > until_ms / 1000 + margin_s;
}

bool meets_gap(const trigger& x) {
  // A fixed start, so that a document means the same whenever it is read.
  constexpr std::int64_t year_2026_ms = 1'767'225'600'000;
  const auto parsed = expression_of(x);
  const auto where = find_zone(x.timezone.value_or(""));
  return !x.wall_clock && parsed && where
         && next_gap_run(*parsed, *where, year_2026_ms, std::nullopt);
}

bool needs_every_minute(const trigger& x) {
  constexpr std::int64_t year_2026_ms = 1'767'225'600'000;
  constexpr int runs_checked = 64;
  const auto made = make_schedule(x, {}, year_2026_ms);
  auto previous = made ? made->next(year_2026_ms) : std::nullopt;
  for (auto i = 0; previous && i < runs_checked; ++i) {
    const auto following = made->next(*previous);
    if (following && *following - *previous < run_distance_min_ms)
      return true;
    previous = following;
  }
  return false;
}

std::vector<flaw> check_trigger(const trigger& x, std::string_view workflow_id,
                                std::int64_t now_ms) {
  std::vector<flaw> out;
  if (x.kind == trigger_kind::interval) {
    if (auto ms = interval_ms(x); !ms)
      out.push_back({flaw_kind::expression, message_of(ms.error())});
  } else if (auto parsed = expression_of(x); !parsed) {
    out.push_back({flaw_kind::expression, message_of(parsed.error())});
  }
  if (auto where = find_zone(x.timezone.value_or("")); !where)
    out.push_back({flaw_kind::timezone, message_of(where.error())});
  if (out.empty()) {
    auto plain = x;
    plain.fuzzy_max_delay.reset();
    auto made = make_schedule(plain, workflow_id, now_ms);
    auto first = made ? made->next(now_ms) : std::nullopt;
    auto second = first ? made->next(*first) : std::nullopt;
    const auto distance_min_ms = x.every_minute ? minute_distance_min_ms : run_distance_min_ms;
    if (second && *second - *first < distance_min_ms)
      out.push_back({flaw_kind::distance, "the interval between time triggers is less than the "
                                          "minimal value ["
                                            + std::to_string(distance_min_ms) + "] millis"});
  }
  if (x.fuzzy_max_delay)
    if (auto good = check_delay(*x.fuzzy_max_delay); !good)
      out.push_back({flaw_kind::delay, message_of(good.error())});
  return out;
}

std::string plain_words(const trigger& x, const flaw& found) {
  if (found.kind == flaw_kind::timezone)
    return "unknown time zone [" + or_null(x.timezone)
           + "]; use a name such as Europe/Berlin, UTC or +05:30";
  if (found.kind != flaw_kind::expression || x.kind != trigger_kind::cron)
    return found.text;
  auto text = or_null(x.cron);
  const auto start = "[" + text + "] is not a valid cron expression";
  std::ranges::replace(text, '\t', ' ');
  auto parts = split(text, " ");
  std::erase(parts, std::string_view{});
  if (parts.size() == 5)
    return start + invalid_field_words(parts);
  return start + (parts.size() == 6 || parts.size() == 7 ? " (" + found.text + ")" : "")
         + "; expected 5 fields, minute hour day month weekday, such as \"30 6 * * MON-FRI\", or "
           "the 6 or 7 of Quartz";
}

} // namespace tutti::cron
