#include "actors/api/projects/deployed_names.hpp"

#include "actors/api/deployments/documents.hpp"
#include "runtime/engine/entities/signal/source/state.hpp"

#include <fmt/core.h>

// Keeps a deployment within its own project. A name must have the project's prefix, or belong to a
// workflow or source that was moved into the project, so one project's files cannot overwrite
// another's objects. A rollback skips a workflow that has since moved to another project.
namespace tutti::http {

namespace {

/// Empty if production has no such workflow or source.
result<std::string> owner_in_production(const api_deps& deps, const manifest_document& document) {
  const auto& name = document.name;
  if (document.kind == engine::object_kind::workflow) {
    const auto state = TUTTI_TRY(engine::find_named_workflow(deps.rows, name));
    return state ? std::string{state->snapshot.properties.owner.value_or(model::user{}).name} : "";
  }
  const auto source
    = TUTTI_TRY(engine::read_source_state(deps.rows.of(engine::signal_entity(name)), name));
  return source ? source->definition.owner : "";
}

} // namespace

status name_deployed_workflow(const deployment_draft& draft, engine::workflow_names& names,
                              model::workflow& definition, engine::project_object& object) {
  const auto check_alias = [&](const std::string& id, const std::string& /*owner*/) {
    return draft.target.environment.empty() ? check_project_prefix(draft.target.project, id)
                                            : unit{};
  };
  auto resolved = TUTTI_TRY(names.resolve(definition, check_alias));
  object.name = definition.id;
  object.aliases = std::move(resolved.aliases);
  if (!resolved.warning.empty())
    object.warnings.push_back(std::move(resolved.warning));
  return unit{};
}

status check_deployed_name(const api_deps& deps, deployment_draft& draft, std::size_t index) {
  const auto& document = draft.manifest.documents[index];
  auto& object = draft.objects[index];
  const auto& project = draft.target.project;
  const auto is_production = draft.target.environment.empty();
  auto inside = check_project_prefix(project, document.name);
  if ((inside && !draft.is_rollback)
      || (document.kind != engine::object_kind::workflow
          && document.kind != engine::object_kind::source))
    return unit{};
  const auto owner = TUTTI_TRY(owner_in_production(deps, document));
  if (owner == model::project_owner(project))
    return unit{};
  if (draft.is_rollback && is_production && model::project_of_owner(owner)) {
    object.action = engine::object_action::skip;
    object.warnings = {fmt::format("it has moved to [{}], so the rollback leaves it alone", owner)};
    return unit{};
  }
  // Only an environment with a name outside the prefix gets past this check.
  if (inside || is_production)
    return inside;
  // Accept the name if production has no deployment and no such object, as on the temporary server
  // of a test: there is no production into which the object could have been moved.
  const auto production = TUTTI_TRY(
    engine::read_latest_deployment(deps.rows.of(engine::deployments_entity(project)), {project}));
  return production.number == 0 && owner.empty() ? unit{} : inside;
}

} // namespace tutti::http
