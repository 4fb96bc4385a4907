#include "runtime/engine/rules/restart/changed_work.hpp"

#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/messages/step_decision.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/step_traits.hpp"
#include "runtime/engine/rules/job/file_params.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/params/param_receivers.hpp"
#include "runtime/engine/state/fingerprint.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/limits.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

// A kept result that is outdated makes a wrong run, and a repeated one only costs time. So a change
// counts for a step unless the step is known not to read it:
//
// - A program gets all params as variables, and can open any file of its bundle.
// - A step that the Python SDK has compiled gets only the params that it refers to. Its fingerprint
//   covers the Python code that it runs, so other Python files do not count.
// - A query or a request gets only the params that it refers to.
// - Settings such as retries, timeouts and memory decide how a step runs, and not what it computes.
namespace tutti::engine {

namespace {

bool is_compiled_call(const model::step& step) {
  return has_fingerprint(step) && step.params->contains("python");
}

bool is_query_step(const model::step& step) {
  const auto* type = model::step_types::find(step.type);
  return type != nullptr && (type->map == "sql" || type->map == "copy");
}

bool calls_workflow(const model::step& step) {
  return step.type == model::step_type::subworkflow
         || (step.type == model::step_type::template_ && !step.steps);
}

bool does_outside_work(const model::step& step) {
  return model::step_types::runs_job(step.type) || step.type == model::step_type::worker
         || calls_workflow(step);
}

bool reads_all_params(const model::step& step) {
  if (calls_workflow(step))
    return receives_all_params(step);
  return does_outside_work(step) && step.type != model::step_type::http && !is_query_step(step)
         && !is_compiled_call(step);
}

/// The `inputs` that the step itself may read. The dates of a run reach all work, and are derived
/// from each other.
params::reference_set inputs_read_by(const model::step& step, params::reference_set inputs) {
  if (inputs.empty())
    return inputs;
  const auto references = params::step_references(step);
  std::erase_if(inputs, [&](const std::string& name) {
    if (references.contains(name))
      return false;
    if (step.steps || name.find("__") != std::string::npos)
      return true;
    return params::find_default(params::system_defaults(), name) != nullptr
             ? !does_outside_work(step)
             : !reads_all_params(step);
  });
  return inputs;
}

void erase_pod_capacity(model::param& pod) {
  constexpr std::array<std::string_view, 4> capacity{"cpu", "memory", "disk", "gpu"};
  const auto is_capacity = [&](const auto& entry) {
    return std::ranges::count(capacity, entry.first) > 0;
  };
  model::param_map entries;
  if (const auto* map = pod.literal ? pod.literal->as<model::param_map>() : nullptr)
    entries = *map;
  else if (const auto* strings = pod.literal ? pod.literal->as<model::string_map>() : nullptr)
    for (const auto& [name, text] : *strings)
      entries.set(name, model::make_param(model::value{text}));
  else
    return;
  entries.erase_if(is_capacity);
  pod.literal = model::value{std::move(entries)};
}

/// The params that decide what a step computes, other than its bundle.
model::param_map work_params_of(const model::step& step) {
  constexpr std::array<std::string_view, 5> placement{"job_memory_mb", "job_resources",
                                                      "node_labels", "priority", "sandbox"};
  model::step own;
  own.params = step.params;
  auto out = without_code(std::move(own)).params.value_or(model::param_map{});
  out.erase_if([&](const auto& entry) { return std::ranges::count(placement, entry.first) > 0; });
  if (!bundle_of(step).empty())
    out.erase(model::bundle_param);
  if (auto* pod = out.find("kubernetes"))
    erase_pod_capacity(*pod);
  return out;
}

/// A kept step evaluates a new transition from its stored result, so only the conditions that both
/// versions have are compared.
bool has_other_conditions(const model::step& old, const model::step& step) {
  return old.run_if != step.run_if
         || std::ranges::any_of(step.transition.successors, [&](const auto& next) {
              const auto* before = old.transition.successors.find(next.first);
              return before != nullptr && *before != next.second;
            });
}

bool has_other_settings(const model::step& old, const model::step& step) {
  const auto outputs = [](const model::step& call) {
    return call.job_template ? call.job_template->outputs : model::string_map{};
  };
  return old.type != step.type || old.sub_type != step.sub_type
         || old.sub_type_version != step.sub_type_version || old.secrets != step.secrets
         || old.explicit_params.value_or(false) != step.explicit_params.value_or(false)
         || old.condition != step.condition || old.signal_dependencies != step.signal_dependencies
         || old.signal_outputs != step.signal_outputs || outputs(old) != outputs(step);
}

work_change change_of_definition(const model::step& old, const model::step& step) {
  if (has_other_conditions(old, step) || has_other_settings(old, step))
    return {plan_reason::definition_changed, "its definition has changed"};
  if (old.params == step.params)
    return {};
  if (inputs_differ(work_params_of(old), work_params_of(step)))
    return {plan_reason::definition_changed, "its definition has changed"};
  if (has_fingerprint(step)
      && literal_step_param(old, fingerprint_param) != literal_step_param(step, fingerprint_param))
    return {plan_reason::definition_changed, "its code has changed"};
  return {};
}

work_change changed_file(const std::string& name) {
  return {plan_reason::files_changed, fmt::format("the file [{:.200}] has changed", name)};
}

/// The params that the steps inside `loop` need not compare. The loop step compares its own when it
/// starts, and the values of a foreach position by position.
params::reference_set params_judged_by(const model::step& loop) {
  params::reference_set out;
  if (!loop.params)
    return out;
  if (const auto* values = loop.params->find("loop_params");
      values != nullptr && loop.type == model::step_type::foreach && !receives_all_params(loop)) {
    const auto in_body = params::body_references(loop);
    for (const auto& name : params::param_references(*values))
      if (!in_body.contains(name)
          && params::find_default(params::system_defaults(), name) == nullptr)
        out.insert(name);
  }
  for (const auto& entry : *loop.params)
    out.insert(entry.first);
  return out;
}

} // namespace

params::reference_set changed_step_inputs(const run_difference& since, const run_context& now) {
  auto out = since.inputs;
  for (const auto& name : now.review().judged_params)
    out.erase(name);
  std::erase_if(out, [](const std::string& name) {
    return params::is_reserved_name(name) || name == model::bundle_param
           || name == "subworkflow_version";
  });
  if (const auto& restart = now.spec.restart;
      restart && is_target(*restart) && restart->restart_params)
    for (const auto& entry : *restart->restart_params)
      if (since.inputs.contains(entry.first))
        out.insert(entry.first);
  return out;
}

// NOLINTNEXTLINE(misc-no-recursion): the nesting of loops is limited
work_change change_of_step(const model::step* old, const model::step& step,
                           const params::reference_set& inputs, const restart_review& review) {
  if (is_approval(step) || step.runs_on || (review.keeps(step.id) && !contains_approval(step)))
    return {};
  if (old == nullptr)
    return {plan_reason::definition_changed, "it is new"};
  if (const auto read = inputs_read_by(step, inputs); !read.empty())
    return {plan_reason::params_changed,
            fmt::format("the params [{}] have changed", name_list(read))};
  if (auto change = change_of_definition(*old, step))
    return change;
  if (step.steps)
    return change_in_body(*old, step, inputs, review);
  if (const auto id = literal_step_param(step, "subworkflow_id");
      calls_workflow(step) && std::ranges::count(review.changed_workflows, id) > 0)
    return {plan_reason::definition_changed, fmt::format("the workflow [{}] has changed", id)};
  return change_of_files(*old, step, review);
}

// NOLINTNEXTLINE(misc-no-recursion): the nesting of loops is limited
work_change change_in_body(const model::step& old, const model::step& loop,
                           const params::reference_set& inputs, const restart_review& review) {
  if (!loop.steps || !old.steps || review.keeps(loop.id))
    return {};
  auto inherited = inputs;
  if (!inherited.empty())
    for (const auto& name : params_judged_by(loop))
      inherited.erase(name);
  for (const auto& step : *loop.steps) {
    const auto before = std::ranges::find(*old.steps, step.id, &model::step::id);
    auto change = change_of_step(before == old.steps->end() ? nullptr : &*before, step, inherited,
                                 review);
    if (change.reason == plan_reason::definition_changed)
      change.cause = fmt::format("its step [{}] {}", std::string_view{step.id},
                                 before == old.steps->end() ? "is new" : "has changed");
    if (change)
      return change;
  }
  return {};
}

work_change change_of_files(const model::step& old, const model::step& step,
                            const restart_review& review) {
  const auto is_python_call = calls_workflow(step) ? has_fingerprint(step) : is_compiled_call(step);
  const auto reads_python_files = !is_python_call && !is_query_step(step);
  if (model::step_types::runs_process(step.type) || calls_workflow(step))
    for (const auto& name : review.changed_files)
      if (reads_python_files || !name.ends_with(".py"))
        return changed_file(name);
  const auto from = bundle_of(old);
  const auto to = bundle_of(step);
  if (from == to)
    return {};
  const auto known = std::ranges::find_if(review.bundles, [&](const bundle_change& pair) {
    return pair.from == from && pair.to == to;
  });
  if (known == review.bundles.end())
    return {plan_reason::files_changed, "its bundle has changed"};
  if (!known->other_file.empty())
    return changed_file(known->other_file);
  return reads_python_files && !known->python_file.empty() ? changed_file(known->python_file)
                                                           : work_change{};
}

std::string literal_step_param(const model::step& step, std::string_view name) {
  const auto* param = step.params ? step.params->find(name) : nullptr;
  const auto* text = param && param->literal ? param->literal->as<std::string>() : nullptr;
  return text != nullptr && text->find('$') == std::string::npos ? *text : std::string{};
}

restart_review review_below(const restart_review& review, const model::step& step,
                            bool is_on_path) {
  auto out = review;
  out.is_inside_kept_step = review.keeps(step.id);
  if (!step.steps && !is_on_path)
    out.kept_steps.clear();
  // Such a child has params of its own, whose names mean something else here.
  if (!step.steps && !receives_all_params(step))
    out.judged_params.clear();
  for (const auto& name : params_judged_by(step))
    if (std::ranges::count(out.judged_params, name) == 0)
      out.judged_params.push_back(name);
  return out;
}

} // namespace tutti::engine
