#include "runtime/engine/state/run_date.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/wall_time.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/model/int_seq.hpp"

namespace tutti::engine {

namespace {

constexpr std::int64_t run_day_s = 86'400;

template <class T>
const T* evaluated_date_param(const model::param_map& params, std::string_view name) {
  const auto* param = params.find(name);
  return param && param->evaluated_result ? param->evaluated_result->as<T>() : nullptr;
}

/// Expressions do not count: a date derived from RUN_TS would move the run off its backfill day.
std::optional<std::int64_t> literal_day(const model::param_map& params, std::string_view name) {
  const auto* param = params.find(name);
  const auto* date = param && param->literal ? param->literal->as<std::string>() : nullptr;
  return date ? parse_day(*date) : std::nullopt;
}

/// The date of a run with these evaluated params. The other arguments apply if it lacks theirs.
run_date date_of_params(const model::param_map& params, std::int64_t run_ts,
                        const std::string& timezone) {
  const auto* time = evaluated_date_param<std::int64_t>(params, "RUN_TS");
  const auto* own_zone = evaluated_date_param<std::string>(params, "WORKFLOW_CRON_TIMEZONE");
  const auto& name = own_zone ? *own_zone : timezone;
  const auto zone = cron::find_zone(name);
  run_date date{.run_ts = time ? *time : run_ts, .timezone = zone && name != "UTC" ? name : ""};
  const auto epoch_s = date.run_ts / 1000;
  if (epoch_s < run_day_s || epoch_s >= cron::end_of_time_s - run_day_s)
    return date;
  date.day = cron::wall_time_at(zone ? *zone : cron::zone{}, epoch_s).local_s / run_day_s;
  // A parent passes all its dates as literals, so only one that differs from RUN_TS was chosen.
  if (const auto local = literal_day(params, "TARGET_RUN_DATE"); local && *local != date.day)
    date.day = *local;
  else if (const auto utc = literal_day(params, "RUN_DATE"); utc && *utc != epoch_s / run_day_s)
    date.day = *utc;
  return date;
}

} // namespace

run_date run_date_of(const run_spec& spec, const model::workflow& definition) {
  const auto inherited = spec.run_ts != 0 ? spec.run_ts : spec.create_time;
  return date_of_params(spec.params, time_of_unstored_dates(spec).value_or(inherited),
                        default_timezone_of(spec, definition));
}

run_date run_date_of(const run_context& run) {
  return run.loop ? date_of_params(run.params(), run.run_ts(), run.first_timezone())
                  : run_date_of(run.spec, run.workflow->workflow);
}

const std::string& default_timezone_of(const run_spec& spec, const model::workflow& definition) {
  if (spec.initiator.timezone && !spec.initiator.timezone->empty())
    return *spec.initiator.timezone;
  return spec.first_timezone.empty() ? first_timezone_of(definition) : spec.first_timezone;
}

std::optional<std::int64_t> parse_day(std::string_view date) {
  std::string digits{trimmed(date)};
  if (digits.size() == 10 && digits[4] == '-' && digits[7] == '-')
    digits.erase(7, 1).erase(4, 1);
  std::int64_t day = 0;
  if (digits.size() != 8 || digits_at(digits, 0) != 8 || !model::day_number(std::stoll(digits), day)
      || day < 1)
    return std::nullopt;
  return day;
}

std::string day_text(std::int64_t day) {
  return std::to_string(model::day_of_number(day)).insert(6, "-").insert(4, "-");
}

} // namespace tutti::engine
