#include "actors/api/workflows/definition_advice.hpp"

#include "actors/api/workflows/date_hints.hpp"
#include "actors/api/workflows/pod_advice.hpp"
#include "actors/api/workflows/risky_settings.hpp"
#include "actors/api/workflows/unknown_names.hpp"
#include "actors/api/workflows/unreadable_steps.hpp"
#include "runtime/access/step_rights.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/dsl/places.hpp"
#include "runtime/engine/rules/job/file_checks.hpp"
#include "runtime/engine/rules/params/validators.hpp"
#include "runtime/model/durations.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/wording/plain_messages.hpp"
#include "runtime/params/shadowing.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

// This directory has the routes that push, validate and read workflows, and the checks that give
// their authors hints and warnings before a run can fail.
//
// This file produces the hints and errors that the author of a definition sees, so that the command
// line and the editor say the same. A hint is about something that is valid but probably not meant,
// such as a duration that Maestro's rules read differently, or a start time that daylight saving
// skips. Strict validation fails on each hint that is no note. Errors keep Maestro's wording in the
// API. Here they get their position in the YAML, and then plain wording.
namespace tutti::http {

namespace {

using sentences = std::vector<std::string>;

std::string trigger_path(std::size_t index) {
  return "workflow.timeTriggers[" + std::to_string(index) + "]";
}

/// Adds a hint if a duration does not mean what it seems to. The JSON form reads durations as
/// Maestro does, which skips the parts that it does not know. `read` is that result, and `meant` is
/// the result of reading the whole string, if it can be read.
void hint_at_time(const std::string& owner, const std::optional<model::parsable_long>& x,
                  sentences& out) {
  const auto* text = x && !model::has_reference(*x) ? std::get_if<std::string>(&x->v) : nullptr;
  if (!text)
    return;
  const auto read = model::parse_duration_ms(*text);
  const auto meant = model::whole_duration_ms(*text);
  if (read && meant != *read && (meant || *read != 0))
    out.push_back(owner + " " + model::written(*x) + " is read as " + model::duration_words(*read)
                  + ", as in Maestro; write "
                  + (meant ? model::duration_words(*meant) : "integers with d, h, min or s"));
}

void hint_at_steps(const std::vector<model::step>& steps, sentences& out) {
  for (const auto& x : steps) {
    const auto owner = "step [" + x.id + "], [";
    hint_at_time(owner + "timeout]:", x.timeout, out);
    if (x.retry_policy && x.retry_policy->backoff)
      model::for_each_field<model::backoff>([&](const auto& field) {
        const auto& value = (*x.retry_policy->backoff).*(field.member);
        if constexpr (!std::is_enum_v<std::remove_cvref_t<decltype(value)>>)
          hint_at_time(owner + std::string{field.name} + "]:", value, out);
      });
    add_abandoned_iterations_hint(x, out);
    if (x.type != model::step_type::shell)
      warn_about_pod_entries(x, out);
    if (const auto hint = model::step_types::worker_type_hint(x); !hint.empty())
      out.emplace_back(owner).append("type]: ").append(hint);
    if (x.steps)
      hint_at_steps(*x.steps, out);
  }
}

void hint_at_triggers(const std::vector<model::time_trigger>& all, sentences& out) {
  for (std::size_t i = 0; i < std::min(all.size(), dsl::hint_limit); ++i) {
    const auto& x = all[i];
    hint_at_time(trigger_path(i) + ".fuzzy_max_delay", x.fuzzy_max_delay, out);
    if (x.interval)
      hint_at_time(trigger_path(i) + ".interval", model::parsable_long{*x.interval}, out);
    else if (!x.run_in_gap && cron::meets_gap(cron::trigger_of(x)))
      out.push_back(trigger_path(i)
                    + " does not run on the day when daylight saving time skips its time, as in "
                      "Maestro; set run_in_gap: true to run it right after the clock change");
  }
}

void hint_at_dates(const model::workflow& workflow, sentences& out) {
  const auto& all = *workflow.time_triggers;
  const auto names = dates_read_by(workflow);
  for (std::size_t i = 0; !names.empty() && i < std::min(all.size(), dsl::hint_limit); ++i)
    for (const auto& hint : date_hints(all[i], names))
      out.push_back(trigger_path(i) + hint);
}

/// Replaces the errors of each time trigger with plain ones. Maestro reports one violation three
/// times, with the names of Java classes.
void reword_trigger_violations(const std::vector<model::time_trigger>& all, sentences& found) {
  for (std::size_t i = 0; i < std::min(all.size(), dsl::hint_limit); ++i) {
    const auto trigger = cron::trigger_of(all[i]);
    const auto violations = cron::check_trigger(trigger, {}, 0);
    const auto about_it = [head = trigger_path(i)](const std::string& x) {
      return x.starts_with(head);
    };
    if (!violations.empty() && std::erase_if(found, about_it) > 0)
      for (const auto& violation : violations)
        found.push_back(trigger_path(i) + " " + cron::plain_words(trigger, violation));
  }
}

std::vector<dsl::mistake> in_plain_words(std::vector<dsl::mistake> mistakes) {
  for (auto& found : mistakes)
    if (auto plain = model::plain_error(found.message); !plain.empty())
      found.message = std::move(plain);
  return mistakes;
}

/// The hints that fail strict validation.
sentences strict_hints(const model::workflow_create_request& request,
                       const params::expression_evaluator& language) {
  const auto& workflow = request.workflow;
  auto out = unknown_names(workflow, language, dsl::mistake_limit);
  const auto add = [&](const sentences& more) { out.insert(out.end(), more.begin(), more.end()); };
  const auto files = engine::check_file_params(workflow);
  add(params::shadowing_hints(workflow, language, dsl::mistake_limit));
  add(unreadable_steps(workflow, dsl::mistake_limit));
  add(engine::validator_hints(workflow));
  add(files.warnings);
  hint_at_time("workflow.timeout", workflow.timeout, out);
  hint_at_steps(workflow.steps, out);
  if (workflow.time_triggers) {
    hint_at_triggers(*workflow.time_triggers, out);
    hint_at_dates(workflow, out);
  }
  add(files.copy_warnings);
  for (const auto* step : access::all_steps(workflow.steps))
    if (step->type == model::step_type::shell)
      warn_about_pod_entries(*step, out);
  add(risky_setting_hints(request));
  return out;
}

} // namespace

std::vector<dsl::mistake> located_hints(const model::workflow_create_request* request,
                                        const std::vector<dsl::mistake>& of_reader,
                                        std::string_view yaml,
                                        const params::expression_evaluator& language) {
  auto out = of_reader;
  if (!request)
    return out;
  auto more = strict_hints(*request, language);
  const auto strict_count = more.size();
  for (auto& note : utc_date_notes(request->workflow))
    if (std::ranges::count(more, note) == 0)
      more.push_back(std::move(note));
  more.resize(std::min(more.size(), dsl::hint_limit));
  if (!more.empty())
    for (std::size_t index = 0; auto& hint : dsl::locate(yaml, std::move(more))) {
      hint.is_note = index++ >= strict_count;
      out.push_back(std::move(hint));
    }
  return out;
}

std::vector<dsl::mistake> located_errors(const model::workflow_create_request* request,
                                         const error& refusal, std::string_view yaml) {
  if (auto located = dsl::mistakes_of(refusal); !located.empty())
    return in_plain_words(std::move(located));
  auto found = refusal.details.empty() ? sentences{refusal.message} : refusal.details;
  found.erase(std::unique(found.begin(), found.end()), found.end());
  if (request && request->workflow.time_triggers)
    reword_trigger_violations(*request->workflow.time_triggers, found);
  // Locate the errors before they are reworded, because `locate` recognizes Maestro's wording.
  auto located = in_plain_words(dsl::locate(yaml, std::move(found)));
  located.front().message += dollar_advice(refusal);
  return located;
}

std::optional<std::string> size_mistake(const model::workflow_create_request& request,
                                        std::int64_t bytes_max) {
  // The limit is meant to keep data out of definitions, not to limit their steps. So beyond 100
  // steps it grows in proportion, up to 1,500 steps.
  constexpr std::int64_t steps_per_limit = 100;
  constexpr std::int64_t counted_steps_max = 1500;
  const auto step_count = std::min<std::int64_t>(
    std::ssize(access::all_steps(request.workflow.steps)), counted_steps_max);
  const auto base = std::min(bytes_max, workflow_limits{}.definition_max_bytes);
  bytes_max = std::max(bytes_max, base * step_count / steps_per_limit);
  const auto size = std::ssize(model::json_text(request));
  if (size <= bytes_max)
    return std::nullopt;
  return "the definition has " + std::to_string(size) + " bytes as JSON and is larger than "
         + std::to_string(bytes_max)
         + " bytes (option definition-max-bytes); keep large data in files, and pass their names";
}

std::string dollar_advice(const error& failure) {
  const auto fields = model::parse_text(failure.fields);
  const auto* name
    = fields && fields->is_object() ? fields->get_object().if_contains("undefined_param") : nullptr;
  if (!name || !name->is_string())
    return {};
  return "; for a literal dollar sign write $$" + std::string{name->get_string()};
}

} // namespace tutti::http
