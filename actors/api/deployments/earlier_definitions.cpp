#include "actors/api/deployments/earlier_definitions.hpp"

#include "runtime/engine/definition/environment.hpp"
#include "runtime/engine/rules/params/template_use.hpp"
#include "runtime/engine/state/deployment_history.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/plans/workflow_names.hpp"
#include "runtime/views/rows.hpp"

#include <algorithm>

// A rollback or promotion must deploy what has run. Reading the stored files gives that only in the
// release that has read them first: another one has other defaults, and may reject them. The
// definitions then come from the stored versions instead.
namespace tutti::http {

namespace {

/// A step may call its subworkflow by the number of a version, which means another version in
/// another target. Runs find the version of their own deployment without that number.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void restore_called_versions(std::vector<model::step>& steps,
                             const std::vector<model::step>& written) {
  for (auto& step : steps) {
    const auto own = std::ranges::find(written, step.id, &model::step::id);
    if (own == written.end())
      continue;
    if (step.steps && own->steps)
      restore_called_versions(*step.steps, *own->steps);
    for (const auto* name : {"subworkflow_version", "tutti_subworkflows"})
      if (const auto* param = own->params ? own->params->find(name) : nullptr; param && step.params)
        step.params->set(name, *param);
  }
}

} // namespace

result<std::optional<model::workflow>>
earlier_definitions::find_workflow(const std::string& plain_id) const {
  const auto state = TUTTI_TRY(
    engine::find_named_workflow(*rows, model::name_in_environment(environment, plain_id)));
  if (!state)
    return std::optional<model::workflow>{};
  const auto& id = state->workflow_id;
  const auto number = TUTTI_TRY(
    engine::deployed_version_as_of(rows->of(engine::workflow_entity(id)), *state, deployment));
  auto version = TUTTI_TRY(engine::views::read_version(*rows, id, number));
  return version ? std::optional{std::move(version->workflow)} : std::nullopt;
}

status earlier_definitions::detach(model::workflow& stored, const model::workflow& written) const {
  TUTTI_TRY(engine::undo_environment(stored, written, had_environment_values));
  if (is_promotion)
    restore_called_versions(stored.steps, written.steps);
  // Each target has its own stored ID for a workflow that was renamed.
  stored.id = written.id;
  stored.renamed_from = written.renamed_from;
  stored.renamed_to.reset();
  return unit{};
}

result<std::optional<model::job_template>>
earlier_definitions::find_template(const std::string& name) const {
  const auto colon = name.find(':');
  const auto job_type = model::name_in_environment(environment, name.substr(0, colon));
  const auto find = engine::templates_in(rows->of(engine::template_entity(job_type)), deployment);
  auto found = TUTTI_TRY(find(job_type, name.substr(colon + 1)));
  if (!found || !found->definition || !found->metadata)
    return std::optional<model::job_template>{};
  model::take_from_environment(environment, *found->definition);
  found->revision = 0;
  return found;
}

} // namespace tutti::http
