#include "actors/api/workflows/risky_settings.hpp"

#include "actors/api/workflows/capped_settings.hpp"
#include "actors/api/workflows/trigger_hints.hpp"
#include "runtime/base/text.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/dsl/dsl.hpp"

// Collects the warnings about settings that are valid but probably unintended, such as a retention
// age without a unit, or a schedule that never
// fires. They do not reject a push, but fail `tutti validate --strict`. Each group is marked with
// the files that it fails there, so a new check does not fail an older file that has passed.
namespace tutti::http {

namespace {

void add_schedule_hints(const std::vector<model::time_trigger>& triggers,
                        std::vector<std::string>& out) {
  // A fixed start, so that a document gets the same hints whenever it is checked.
  constexpr std::int64_t year_2026_ms = 1'767'225'600'000;
  for (std::size_t i = 0; i < triggers.size() && i < dsl::hint_limit; ++i) {
    const auto times = cron::make_schedule(cron::trigger_of(triggers[i]), {}, year_2026_ms);
    if (times && !times->next(year_2026_ms))
      out.push_back("workflow.timeTriggers[" + std::to_string(i)
                    + "] never fires: no future date matches [" + triggers[i].cron.value_or("")
                    + "]");
  }
}

} // namespace

std::vector<std::string> unitless_age_hints(const std::optional<model::properties>& properties) {
  std::vector<std::string> out;
  const auto check = [&](const std::string& name, const std::optional<model::parsable_long>& age) {
    if (!age || model::retention_age_ms(*age).value_or(model::forever_ms) == model::forever_ms)
      return;
    const auto* seconds = std::get_if<std::int64_t>(&age->v);
    const auto text = seconds ? std::to_string(*seconds)
                              : std::string{trimmed(std::get<std::string>(age->v))};
    if (digits_at(text, 0) == text.size())
      out.push_back("properties.retention." + name + " " + text + " has no unit and means " + text
                    + " seconds; write " + text + "d for days, or " + text + "s");
  };
  if (properties && properties->retention) {
    check("max_age", properties->retention->max_age);
    check("keep_failed", properties->retention->keep_failed);
  }
  return out;
}

std::vector<std::string> risky_setting_hints(const model::workflow_create_request& request,
                                             bool checks_schedules) {
  auto out = unitless_age_hints(request.properties);
  if (checks_schedules && request.workflow.time_triggers)
    add_schedule_hints(*request.workflow.time_triggers, out);
  add_trigger_hints(request.workflow, out);
  add_start_on_hints(request, out);
  add_capped_setting_hints(request, out);
  add_date_key_hints(request.workflow, out);
  return out;
}

void add_abandoned_iterations_hint(const model::step& step, std::vector<std::string>& out) {
  if (step.kind == model::step_kind::foreach
      && step.failure_mode == model::failure_mode::ignore_failure && !step.max_failures)
    out.push_back("step [" + step.id
                  + "], [failure_mode]: no iteration starts after the first failure, but the run "
                    "still succeeds; to run the remaining iterations, set max_failures: all, or "
                    "else max_failures: 1");
}

} // namespace tutti::http
