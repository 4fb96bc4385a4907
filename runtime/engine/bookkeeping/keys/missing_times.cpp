#include "runtime/engine/bookkeeping/keys/missing_times.hpp"

#include "runtime/engine/bookkeeping/keys/expected_times.hpp"

#include <map>

namespace tutti::engine {

std::vector<keyed_time> scheduled_keys(const model::workflow& definition, time_ms after,
                                       time_ms until, std::size_t count) {
  std::map<std::string, keyed_time> by_id;
  const key_rule rule{definition};
  auto times = expected_times::make(definition, {}, 0);
  if (!times)
    return {};
  times->seek(0, until + 1, {.run_ts = after, .trigger = backfill_key_max});
  // IDs do not follow RUN_TS across triggers, so each trigger gives its first keys.
  std::map<std::int64_t, std::size_t> by_trigger;
  for (auto key = times->next(); key && key->time.run_ts <= until; key = times->next()) {
    const missing_time time{.run_ts = key->time.run_ts, .trigger = key->time.time_trigger};
    if (++by_trigger[time.trigger] >= count)
      times->drop_trigger(time.trigger);
    if (const auto found = rule.key_of(key->time, {}, false); found && found->is_scheduled)
      by_id.try_emplace(found->key.id(), keyed_time{.key = found->key, .time = time});
  }
  std::vector<keyed_time> keys;
  for (auto& entry : by_id)
    if (keys.size() < count)
      keys.push_back(std::move(entry.second));
  return keys;
}

std::optional<start_run> request_for_time(const model::workflow& definition,
                                          const missing_time& time) {
  const auto& triggers = definition.time_triggers;
  if (!triggers || time.trigger < 1 || time.trigger > std::ssize(*triggers))
    return std::nullopt;
  start_run request;
  request.time_trigger = time.trigger;
  auto& params = request.request.run_params.emplace();
  const auto trigger = cron::trigger_of((*triggers)[static_cast<std::size_t>(time.trigger - 1)]);
  const auto times = cron::make_schedule(trigger, definition.id, 0);
  const auto delay_ms = times ? times->delay_s() * 1000 : 0;
  params.set("RUN_TS", model::make_param(model::value{time.run_ts - delay_ms}));
  if (trigger.timezone)
    params.set("WORKFLOW_CRON_TIMEZONE", model::make_param(model::value{*trigger.timezone}));
  return request;
}

} // namespace tutti::engine
