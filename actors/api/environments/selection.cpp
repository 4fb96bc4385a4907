#include "actors/api/environments/selection.hpp"

#include "actors/api/environments/store.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/security/projects/project_store.hpp"
#include "actors/shard/records/record_store.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/base/text.hpp"
#include "runtime/model/environments/names.hpp"

#include <fmt/format.h>

#include <algorithm>

// This directory implements environments, the copies of a project beside production. They are a
// matter of names: the API adds and removes a prefix, and the engine runs such workflows like any
// others.
//
// This file makes the ordinary API work inside an environment, such as `sales@pr-42`. An
// environment's objects are stored under prefixed names. This file determines the request's
// environment and rewrites the names in its path and query before permissions are checked, so most
// handlers need not know about environments.
//
// Whoever selects an environment must not change production by mistake. So a route without a
// counterpart in environments rejects changes, an empty header is an error, and a step of an
// environment cannot select another one. Lists are limited to the environment's prefix.
namespace tutti::http {

namespace {

/// The *section* of a route is its first segment after `/api/v3`. In these sections, an environment
/// has objects of its own.
constexpr std::string_view sections_of_environments[] = {"approvals",
                                                         "attention",
                                                         "breakpoints",
                                                         "bulk-actions",
                                                         "catalog",
                                                         "changes",
                                                         "connections",
                                                         "events",
                                                         "failures",
                                                         "instances",
                                                         "job-templates",
                                                         "late",
                                                         "lineage",
                                                         "partitions",
                                                         "runs",
                                                         "secrets",
                                                         "signal-declarations",
                                                         "signal-names",
                                                         "signals",
                                                         "source-workers",
                                                         "sources",
                                                         "stale-runs",
                                                         "starts",
                                                         "tag-permits",
                                                         "trials",
                                                         "usages",
                                                         "views",
                                                         "workers",
                                                         "workflow-groups",
                                                         "workflows"};

/// Sections whose changes do not depend on an environment, but which its clients need. The empty
/// one stands for all routes outside `/api/v3`.
constexpr std::string_view sections_beside_environments[] = {"", "environments", "output-data",
                                                             "session", "step-token"};

std::string_view api_section_of(std::string_view pattern) {
  constexpr std::string_view root = "/api/v3/";
  if (pattern.starts_with("/api/v2/")) // Airflow's API
    return "workflows";
  if (!pattern.starts_with(root))
    return {};
  pattern.remove_prefix(root.size());
  return pattern.substr(0, pattern.find('/'));
}

/// Handles a request that selects an environment for a route that has none. Reads and deployments
/// to an environment pass. Other changes are rejected, because they would affect production.
status check_route_without_environment(const request& req, const route& way,
                                       const std::string& name) {
  const auto section = api_section_of(way.pattern);
  const auto* target = find_value(req.query, "environment");
  const auto is_deployment
    = section == "projects"
      && (way.pattern.find("/blobs/") != std::string::npos
          || (way.pattern.find("/deployments") != std::string::npos && target && !target->empty()));
  if (way.method == "GET" || is_deployment
      || std::ranges::count(sections_beside_environments, section) > 0)
    return unit{};
  return bad_request("this request does not apply to the environment [" + name
                     + "] alone; send it without --env, TUTTI_ENV or the header Tutti-Environment");
}

/// Completes a short name such as `pr-42` to `sales@pr-42`. The project is that of the object that
/// the request names, if it has one.
result<std::string> requested_environment(const api_deps& deps, const request& req,
                                          const std::string& name) {
  const param_reader read{req};
  if (const auto* project = read.text("project"); project && !project->empty()
                                                  && name.find('@') == std::string::npos
                                                  && api_section_of(req.path) == "secrets")
    return full_environment_name(deps, req, fmt::format("{}@{}", *project, name));
  for (const auto* parameter : {"workflowId", "signalName", "workflow", "signal", "name"}) {
    const auto* object = name.find('@') == std::string::npos ? read.text(parameter) : nullptr;
    const auto project
      = TUTTI_TRY(actors::find_owning_project(*deps.records, object ? *object : ""));
    if (project)
      return fmt::format("{}@{}", model::base_project_of(project->name), name);
  }
  return full_environment_name(deps, req, name);
}

/// Replaces a workflow ID by its stored name in the environment. The generated ID of a loop's
/// iterations is already a stored name, and is only checked.
status map_workflow_parameter(const api_deps& deps, const std::string& environment,
                              const route& way, std::string& id) {
  if (engine::is_inline(id)) {
    const auto pushed = TUTTI_TRY(pushed_workflow_id(deps, id));
    if (model::environment_of(pushed) == environment)
      return unit{};
    return error{ec::not_found, "the environment [" + environment + "] has no loop [" + id + "]"};
  }
  // A workflow that the environment does not deploy keeps its name in two routes. It can be started
  // in the environment, as a trial, and clients read its params before that.
  const auto may_be_foreign = way.pattern.ends_with("/versions/{version}/actions/start")
                              || (way.method == "GET"
                                  && way.pattern.ends_with("/versions/{version}"));
  if (!may_be_foreign || model::deploys_workflow(environment, id))
    id = model::name_in_environment(environment, id);
  return unit{};
}

/// An environment reads the shared template if it has none of its own.
status map_template_parameter(const api_deps& deps, const std::string& environment,
                              const route& way, std::string& job_type) {
  const auto is_own = TUTTI_TRY(way.method == "GET" ? has_own_template(deps, environment, job_type)
                                                    : true);
  if (is_own)
    job_type = model::name_in_environment(environment, job_type);
  return unit{};
}

status map_parameter(const api_deps& deps, const std::string& environment, const route& way,
                     const std::string& name, std::string& value) {
  const auto section = api_section_of(way.pattern);
  const auto has_names = section == "secrets" || section == "connections" || section == "signals";
  if (name == "workflowId" || name == "workflow_id" || name == "workflow")
    return map_workflow_parameter(deps, environment, way, value);
  if (name == "jobType")
    return map_template_parameter(deps, environment, way, value);
  if (name == "focus" && value.starts_with("dataset:"))
    return error{ec::not_found,
                 "the environment [" + environment
                   + "] records no datasets; to look up production's, send the request "
                     "without --env, TUTTI_ENV or the header Tutti-Environment"};
  if (name == "signalName" || name == "signal" || (has_names && name == "name"))
    value = model::name_in_environment(environment, value);
  else if (name == "focus")
    value = focus_in_environment(environment, value);
  else if (name == "tag" && section == "tag-permits")
    value = model::tag_in_environment(environment, value);
  return unit{};
}

status map_parameters(const api_deps& deps, request& req, const route& way) {
  for (auto* parameters : {&req.path_vars, &req.query})
    for (auto& [name, value] : *parameters)
      TUTTI_TRY(map_parameter(deps, req.environment, way, name, value));
  const auto section = api_section_of(way.pattern);
  // The lists of secrets and connections filter by `prefix`, so put the environment's prefix there.
  if (way.method != "GET" || (way.pattern != "/api/v3/secrets" && section != "connections"))
    return unit{};
  const auto* requested = find_value(req.query, "prefix");
  auto prefix = requested && !requested->empty()
                  ? model::name_in_environment(req.environment, *requested)
                  : model::environment_prefix(req.environment);
  std::erase_if(req.query, [](const auto& entry) { return entry.first == "prefix"; });
  req.query.emplace_back("prefix", std::move(prefix));
  return unit{};
}

/// Whether the header names production by an alias. An existing environment of that name wins.
bool selects_production(const api_deps& deps, const request& req, const std::string& name) {
  if (!model::is_production_alias(name))
    return false;
  const auto environment = full_environment_name(deps, req, lower(name));
  return !environment && environment.error().reason == error_reason::project_not_found;
}

/// Handles a selection such as `sales@pr-*`, which names the secrets that all matching environments
/// share. It puts the pattern's prefix before the secret's name. These secrets belong to the
/// project, so only its editors can change them.
status select_environment_pattern(const api_deps& deps, request& req, const route& way,
                                  const std::string& selection) {
  if (way.pattern != "/api/v3/secrets")
    return bad_request("the pattern [" + selection
                       + "] applies only to secrets; select one "
                         "environment, or declare a class in tutti.yaml");
  auto pattern = selection;
  if (const auto* secret = find_value(req.query, "name");
      secret && pattern.find('@') == std::string::npos)
    pattern.insert(0, model::project_of_name(*secret).value_or("") + "@");
  const auto project = model::base_project_of(pattern);
  if (!model::is_project_name_part(project)
      || !model::is_environment_pattern(model::environment_part_of(pattern)))
    return bad_request("invalid pattern [" + selection + "]: expected one such as sales@pr-*");
  TUTTI_TRY(actors::require_project(*deps.records, project));
  const auto* key = way.method == "GET" ? "prefix" : "name";
  if (!find_value(req.query, key))
    req.query.emplace_back(key, "");
  const auto prefix = model::pattern_secret_prefix(pattern);
  for (auto& [name, value] : req.query)
    if (name == key && !value.starts_with(prefix) && (name == "prefix" || !value.empty()))
      value.insert(0, prefix);
  return unit{};
}

} // namespace

status select_environment(const api_deps& deps, request& req, const route& way) {
  const auto* header = find_value(req.headers, "tutti-environment");
  // `own` is the environment of the calling step, and is empty for all other callers.
  const auto own = req.caller.step ? model::environment_of(req.caller.step->workflow_id) : "";
  if (own.empty() && (!header || selects_production(deps, req, *header)))
    return unit{};
  if (header && header->empty())
    return bad_request("the header Tutti-Environment is empty; leave it out for production");
  if (header && !own.empty() && *header != own && *header != model::environment_part_of(own))
    return error{ec::forbidden,
                 "a step of the environment [" + own + "] cannot select another one"};
  if (own.empty() && header->ends_with('*'))
    return select_environment_pattern(deps, req, way, *header);
  if (std::ranges::count(sections_of_environments, api_section_of(way.pattern)) == 0
      || way.pattern.ends_with("/reseal"))
    return own.empty() ? check_route_without_environment(req, way, *header) : unit{};
  auto name = own.empty() ? requested_environment(deps, req, *header) : own;
  // An environment that is being deleted rejects changes. Requests of its steps and polls of
  // workers do not count as such, because the steps that the deletion stops still store their
  // results.
  const auto is_change = own.empty() && way.method != "GET" && !way.pattern.ends_with("/poll");
  TUTTI_TRY(name ? require_environment(deps, *name, is_change) : name.error());
  req.environment = std::move(*name);
  return map_parameters(deps, req, way);
}

result<std::string> full_environment_name(const api_deps& deps, const request& req,
                                          const std::string& name) {
  if (name.find('@') != std::string::npos) {
    auto full = model::environment_part_of(name) == "~"
                  ? personal_environment(req, model::base_project_of(name))
                  : name;
    TUTTI_TRY(model::check_environment(full));
    return full;
  }
  const auto all = TUTTI_TRY(deps.records->table(actors::projects_table));
  std::vector<std::string> found;
  for (const auto& entry : *all)
    if (!name.empty() && model::environment_part_of(entry.first) == name
        && may(req, {access::role::view, access::resource::project, entry.first}))
      found.push_back(entry.first);
  if (const auto failure = req.rights ? req.rights->failure() : std::nullopt)
    return *failure;
  if (found.empty())
    return with_reason({ec::not_found,
                        fmt::format("unknown environment [{0}]; create it with 'tutti push DIR "
                                    "--env {0}' or 'tutti env set PROJECT@{0}'. For production, "
                                    "omit --env and unset TUTTI_ENV",
                                    name)},
                       error_reason::project_not_found, {{"name", name}});
  if (found.size() > 1)
    return bad_request(fmt::format("several projects have the environment [{}]; name one, as in {}",
                                   name, found.front()));
  return std::move(found.front());
}

std::string focus_in_environment(std::string_view environment, std::string_view focus) {
  for (const std::string_view kind : {"signal:", "source:", "workflow:"})
    if (focus.starts_with(kind))
      return std::string{kind} + model::name_in_environment(environment, focus.substr(kind.size()));
  return model::name_in_environment(environment, focus);
}

engine::visibility visibility_in(const std::string& environment,
                                 const std::shared_ptr<permissions>& rights) {
  auto allowed = visibility_for(rights);
  if (environment.empty())
    return allowed;
  return [allowed = std::move(allowed), prefix = model::environment_prefix(environment)](
           access::resource on, const std::string& name) {
    // An iteration is only reached through its workflow.
    const auto is_iteration = on == access::resource::workflow && engine::is_inline(name);
    return (is_iteration || name.starts_with(prefix)) && (!allowed || allowed(on, name));
  };
}

void limit_to_caller(engine::shard_reader& rows, const request& req) {
  rows.visible = visibility_in(req.environment, req.rights);
  if (const prefix_set names{{model::environment_prefix(req.environment)}}; !names.is_all())
    rows.reach
      = std::make_shared<access::reach>(access::reach{.workflows = names, .signals = names});
  else if (req.rights)
    rows.reach = req.rights->reach();
}

} // namespace tutti::http
