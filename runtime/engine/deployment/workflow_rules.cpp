#include "runtime/engine/deployment/workflow_rules.hpp"

namespace tutti::engine {

namespace {

template <class Visitor>
void for_each_operator_property(Visitor visit) {
  visit(&model::properties::alerting_disabled);
  visit(&model::properties::signal_trigger_disabled);
  visit(&model::properties::time_trigger_disabled);
  visit(&model::properties::retention);
  visit(&model::properties::access_control);
}

} // namespace

model::properties deployed_properties(const workflow_state& state, const model::properties& file) {
  model::properties previous_file;
  if (state.deployed)
    if (auto decoded = model::decode<model::properties>(state.deployed->file_properties))
      previous_file = std::move(*decoded);
  const auto& present = state.snapshot.properties;
  auto next = file;
  next.tags = present.tags;
  if (next.due && next.due->empty())
    next.due.reset();
  for_each_operator_property([&](auto property) {
    if (file.*property == previous_file.*property)
      next.*property = present.*property;
  });
  return next;
}

bool is_active_when_deployed(const workflow_state& state, bool file_is_active) {
  const auto mark = state.deployed.value_or(deployment_mark{});
  if (file_is_active != mark.file_is_active)
    return file_is_active;
  return mark.is_retired ? mark.was_active : state.active_version != 0;
}

deployment_mark mark_after(const push_definition& push, std::int64_t version) {
  model::properties of_operators;
  if (const auto& file = push.request.properties)
    for_each_operator_property([&](auto property) { of_operators.*property = (*file).*property; });
  auto mark = push.deployed->mark;
  mark.version = version;
  mark.file_properties = model::encode(of_operators);
  mark.file_is_active = push.request.is_active;
  return mark;
}

void pin_subworkflow(std::vector<model::step>& steps, std::string_view step_id,
                     std::int64_t version) {
  for (auto& step : steps) {
    if (step.steps)
      pin_subworkflow(*step.steps, step_id, version);
    else if (step.id == step_id && step.params)
      (*step.params)["subworkflow_version"].literal = model::value{std::to_string(version)};
  }
}

} // namespace tutti::engine
