#include "actors/api/environments/deployment.hpp"

#include "actors/api/environments/store.hpp"
#include "actors/security/connections/connection_store.hpp"
#include "actors/security/projects/class_credentials.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/engine/bookkeeping/share/project_limits.hpp"
#include "runtime/engine/entities/record/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/stored.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

// Applies the environment classes of a project file during a deployment. A *class* holds the
// settings, such as connections and slot limits, of all environments whose name matches a pattern.
// Only a deployment to production changes the classes, so a branch cannot grant its own environment
// more access or capacity. A deployment to an environment gets warnings instead: about edits that
// have no effect, and about connections and secrets that will not be available.
namespace tutti::http {

namespace {

std::vector<std::string> changed_classes(const model::declared_environments& before,
                                         const model::declared_environments& after) {
  std::set<std::string> patterns;
  for (const auto& [these, others] : {std::pair{&before, &after}, std::pair{&after, &before}})
    for (const auto& one : these->classes)
      if (std::ranges::count(others->classes, one) == 0)
        patterns.insert(one.pattern);
  return {patterns.begin(), patterns.end()};
}

/// Whether it is harmless that the file's class is not deployed yet. That is so if production has
/// no classes at all, and the class sets nothing but params, which the environment adopts from the
/// file, and the `triggers` that the environment has anyway.
bool needs_no_class(const model::project& environment,
                    const model::declared_environments& of_file) {
  const auto& declared = of_file.class_of(environment.name);
  return environment.declared.classes.empty()
         && declared.triggers.value_or(environment.triggers) == environment.triggers
         && declared
              == model::environment_class{.pattern = declared.pattern,
                                          .params = declared.params,
                                          .triggers = declared.triggers};
}

} // namespace

model::declared_environments environments_in_file(std::string_view project_file, bool is_stored) {
  const auto file = dsl::read_project_file(project_file, is_stored);
  if (!file)
    return {};
  return {.classes = file->environments,
          .required_params = file->required_params,
          .has_personal_trials = true};
}

result<class_update> plan_class_update(const api_deps& deps,
                                       const engine::deployment_target& target,
                                       model::declared_environments of_file) {
  // Read the row itself, because the node's record cache may be older than the previous deployment.
  const auto row = TUTTI_TRY(engine::read_row<engine::record>(
    deps.rows.of(engine::records_entity()),
    engine::rows::record_key(model::environment_classes_table, target.project)));
  auto stored = TUTTI_TRY(row ? model::decode<model::declared_environments>(row->value)
                              : model::declared_environments{});
  of_file.modify_time = stored.modify_time;
  if (!target.environment.empty() || of_file == stored)
    return class_update{};
  class_update update{.patterns = changed_classes(stored, of_file)};
  // Steps carry their class's slot limit to the permit entity, which keeps the one with the latest
  // time. So the time must increase, even if the clock does not.
  of_file.modify_time = std::max(deps.now(), stored.modify_time + 1);
  const auto add = [&](const engine::entity_id& to, auto request) {
    update.batch.writes.push_back(
      {to, engine::encode_envelope({to, engine::make_message(std::move(request))})});
  };
  add(engine::records_entity(), engine::change_records{{{.table = model::environment_classes_table,
                                                         .key = target.project,
                                                         .value = model::encode(of_file)}}});
  // Send the new limit of each class that had one, for the steps that are already waiting.
  for (auto& old : stored.classes) {
    const auto now = std::ranges::find(of_file.classes, old.pattern,
                                       &model::environment_class::pattern);
    if (std::exchange(old.max_slots, now == of_file.classes.end() ? std::nullopt : now->max_slots))
      add(engine::permits_entity(), engine::slot_limit_change(engine::pool_of_class(
                                      target.project, old, of_file.modify_time)));
  }
  return update;
}

status add_environment_warnings(const api_deps& deps, const request& req,
                                const model::project& environment,
                                const model::declared_environments& of_file,
                                std::vector<std::string>& warnings) {
  if (environment.base.empty())
    return unit{};
  if (const auto edited = changed_classes(environment.declared, of_file);
      !edited.empty() && !needs_no_class(environment, of_file))
    warnings.push_back(
      fmt::format("the environment classes [{}] in tutti.yaml differ from production's, "
                  "and only a deployment to production changes them; for the "
                  "settings in force, run: tutti env show {}",
                  fmt::join(edited, ", "), environment.name));
  for (const auto& entry : environment.own_class().connections) {
    const auto source
      = actors::connection_source(*deps.records,
                                  model::name_in_environment(environment.name, entry.first),
                                  req.rights != nullptr);
    const auto found = source ? actors::find_connection(*deps.records, *source) : source.error();
    if (found)
      continue;
    if (found.error().code != ec::forbidden && found.error().code != ec::not_found)
      return found.error();
    warnings.push_back(fmt::format("the class [{}] cannot give the connection [{}]: {}",
                                   environment.own_class().pattern, entry.first,
                                   found.error().message));
  }
  return unit{};
}

status add_environment_warnings(const api_deps& deps, const model::project& environment,
                                const model::connection& connection,
                                std::vector<std::string>& warnings) {
  if (environment.base.empty())
    return unit{};
  const auto& settings = environment.own_class();
  if (const auto* source = settings.connections.find(model::plain_name(connection.name))) {
    warnings.push_back(
      fmt::format("steps use [{}] instead, as the class [{}] declares", *source, settings.pattern));
    return unit{};
  }
  const auto secrets
    = TUTTI_TRY(actors::secret_sources(*deps.records, model::environment_prefix(environment.name)));
  for (const auto& secret : connection.secrets)
    if (const std::string name{model::plain_name(secret)}; !secrets.contains(name))
      warnings.push_back(fmt::format(
        "the environment has no secret [{0}]; run: tutti secret set {0} --env '{1}'", name,
        settings.pattern.empty() ? environment.name : environment.base + "@" + settings.pattern));
  return unit{};
}

} // namespace tutti::http
