#include "runtime/engine/run/version_change.hpp"

#include "runtime/engine/job/isolation.hpp"
#include "runtime/engine/run/earlier_runs.hpp"
#include "runtime/engine/run/param_rules.hpp"
#include "runtime/engine/run/state.hpp"
#include "runtime/params/run_functions.hpp"

#include <algorithm>
#include <cctype>

namespace tutti::engine {

namespace {

const model::step* ordinary_step(const model::workflow& definition, std::string_view id) {
  for (const auto& step : definition.steps)
    if (step.id == id && !step.runs_on)
      return &step;
  return nullptr;
}

bool mentions_name(std::string_view text, std::string_view name) {
  const auto in_name = [&](std::size_t at) {
    return at < text.size()
           && (text[at] == '_' || std::isalnum(static_cast<unsigned char>(text[at])) != 0);
  };
  for (auto at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1))
    if ((at == 0 || !in_name(at - 1)) && !in_name(at + name.size()))
      return true;
  return false;
}

/// May err towards true, which only costs a new evaluation.
bool mentions_name(const model::param& x, std::string_view name) {
  if (x.expression || !x.literal)
    return x.expression && mentions_name(*x.expression, name);
  const auto in_item = [&](const std::string& text) { return mentions_name(text, name); };
  const auto in_entry = [&](const auto& entry) {
    return in_item(entry.first) || mentions_name(entry.second, name);
  };
  if (const auto* texts = x.literal->as<std::vector<std::string>>())
    return std::any_of(texts->begin(), texts->end(), in_item);
  if (const auto* texts = x.literal->as<model::string_map>())
    return std::any_of(texts->begin(), texts->end(), in_entry);
  if (const auto* entries = x.literal->as<model::param_map>())
    return std::any_of(entries->begin(), entries->end(), in_entry);
  const auto* text = x.literal->as<std::string>();
  return text && in_item(*text);
}

bool was_given(const model::param* x) {
  using enum model::param_source;
  const auto source = x ? x->source.value_or(definition) : definition;
  return source != definition && source != system_default && source != system;
}

} // namespace

status take_version(run_spec& next, const restart_instance& request) {
  if (!request.version) {
    next.versions = std::min(next.versions, version_history::changed_earlier);
    return unit{};
  }
  next.versions = version_history::changed_now;
  next.version_id = request.version->number;
  next.properties.run_as = run_as_of(*request.version->definition);
  if (!request.restart)
    return unit{};
  const auto& path = request.restart->restart_path;
  if (path.empty() || !path.back().step_id
      || ordinary_step(*request.version->definition, *path.back().step_id))
    return unit{};
  return error{ec::bad_request, "Cannot restart the step [" + *path.back().step_id + "]: version "
                                  + std::to_string(next.version_id) + " of workflow ["
                                  + next.workflow_id + "] does not have it"};
}

std::vector<carried_step> steps_for_version(const std::vector<carried_step>& view,
                                            const model::workflow& from,
                                            const model::workflow& to) {
  std::vector<carried_step> out;
  for (const auto& step : to.steps) {
    if (step.runs_on)
      continue;
    const auto* old = ordinary_step(from, step.id);
    const auto known = std::find_if(view.begin(), view.end(),
                                    [&](const auto& x) { return x.step_id == step.id; });
    out.push_back(old && old->kind == step.kind && known != view.end()
                    ? *known
                    : carried_step{.step_id = step.id});
  }
  return out;
}

model::param_map params_for_version(const model::param_map& values, const model::workflow& from,
                                    const model::workflow& to) {
  const auto before = from.params.value_or(model::param_map{});
  const auto now = to.params.value_or(model::param_map{});
  auto out = values;
  out.erase_if([&](const auto& x) {
    return before.contains(x.first) && !now.contains(x.first) && !was_given(&x.second);
  });
  std::vector<std::string_view> changed;
  const auto renew = [&](const std::string& name, const model::param& definition) {
    if (was_given(values.find(name))
        || std::find(changed.begin(), changed.end(), name) != changed.end())
      return;
    out.set(name, definition).source = model::param_source::definition;
    changed.emplace_back(name);
  };
  for (const auto& [name, definition] : now)
    if (const auto* old = before.find(name); !old || *old != definition)
      renew(name, definition);
  for (std::size_t i = 0; i < changed.size(); ++i)
    for (const auto& [name, definition] : now)
      if (mentions_name(definition, changed[i]))
        renew(name, definition);
  return out;
}

void leave_out_complete_steps(const run_context& run, std::vector<bool>& in_dag) {
  auto named = run.spec.start_steps;
  std::erase_if(named, [&](const auto& id) {
    const auto* earlier = find_carried(run.spec, id);
    return !earlier || !model::is_complete(earlier->status);
  });
  const auto again = steps_from(*run.workflow, named);
  for (const auto& earlier : run.spec.carried)
    if (const auto at = run.workflow->position(earlier.step_id);
        at != compiled_workflow::npos && model::is_complete(earlier.status))
      in_dag[at] = again[at];
}

result<bool> new_transition_holds(const run_context& run, const carried_step& from,
                                  const std::string& to, const surroundings& ctx) {
  if (from.status == model::step_status::unsatisfied)
    return false;
  const auto entity_of = [&](const carried_step& x) {
    return step_entity(run.spec.workflow_id, run.spec.instance_id, x.run_id, x.step_id);
  };
  auto own = load_step_params(entity_of(from), *ctx.rows);
  if (!own)
    return own.error();
  params::run_answers answers;
  answers.environment = ctx.options->environment;
  answers.status_of = [&](std::string_view id) -> std::optional<std::string> {
    const auto* step = find_carried(run.spec, id);
    return step ? std::optional{std::string{to_string(step->status)}} : std::nullopt;
  };
  params::run_functions host{answers, true};
  result<std::optional<model::param>> read = std::optional<model::param>{};
  const auto upstream = [&](std::string_view id, std::string_view name) -> const model::param* {
    const auto* step = find_carried(run.spec, id);
    if (step && read)
      read = load_step_param(entity_of(*step), name, *ctx.rows);
    return step && read && *read ? &**read : nullptr;
  };
  const auto& definition = run.workflow->workflow.steps[run.workflow->position(from.step_id)];
  auto holds = evaluate_condition(to, *definition.transition.successors.find(to),
                                  {.run = &run,
                                   .definition = &definition,
                                   .upstream = upstream,
                                   .now = ctx.now,
                                   .language = ctx.language,
                                   .host = &host},
                                  *own);
  if (!read)
    return read.error();
  if (holds)
    return holds;
  return error{ec::bad_request, "The new transition from [" + from.step_id + "] to [" + to
                                  + "] cannot be evaluated: " + holds.error().message};
}

} // namespace tutti::engine
