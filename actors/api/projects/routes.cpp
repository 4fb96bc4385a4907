#include "actors/api/projects/routes.hpp"

#include "actors/api/preconditions.hpp"
#include "actors/api/projects/move.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/filters.hpp"
#include "actors/security/audit/request_notes.hpp"
#include "actors/security/authentication/token_store.hpp"
#include "actors/security/authorization/grants.hpp"
#include "actors/security/projects/project_store.hpp"
#include "actors/security/secrets/secret_store.hpp"
#include "runtime/engine/bookkeeping/share/project_limits.hpp"
#include "runtime/engine/entities/record/quota.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/model/connections/connection.hpp"
#include "runtime/model/projects/settings.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/views/lists/pager.hpp"
#include "runtime/views/projects/usage.hpp"
#include "runtime/views/sources/source_finder.hpp"

#include <fmt/core.h>

// This directory has the routes and rules of projects: which names and objects a project owns,
// moving and renaming workflows, and what a push inherits from its project, such as alerts and
// calendars.
//
// This file has the routes that create, change, list and delete projects. A project is a record
// that owns the names under its prefix, and whose workflows run under its identity.
//
// Both ends of its life can hand out access by accident. So creation warns about existing objects
// under the prefix. Deletion requires an empty project, and erases its grants and tokens in the
// same write, so a later project of that name inherits nothing. A change of the slot limits is also
// sent to the permit entity, so that it applies to waiting steps.
namespace tutti::http {

namespace {

struct project_row {
  model::project project{};
  std::int64_t record_version = 0; ///< 0: it is new
};

result<project_row> project_row_in_path(const api_deps& deps, const request& req) {
  const auto name = param_reader{req}.required_text("project");
  const auto valid = model::check_project_name(name);
  // The version is read first, so that a change in between fails the write.
  const auto stored = TUTTI_TRY(valid ? deps.records->get(actors::projects_table, name)
                                      : valid.error());
  auto project = TUTTI_TRY(actors::require_project(*deps.records, name));
  return project_row{std::move(project), stored ? stored->version : 0};
}

result<boost::json::object> read_project_settings(const request& req) {
  TUTTI_TRY(filter_reader{req, 0}.check());
  auto body = TUTTI_TRY(read_json_body(req, "Project"));
  if (!body.is_object())
    return bad_request("the body must be a JSON object");
  return std::move(body.get_object());
}

result<model::project> store_project(const api_deps& deps, const request& req, project_row row,
                                     const boost::json::object& changes) {
  auto project = model::with_project_settings(std::move(row.project), changes);
  TUTTI_TRY(project);
  // Steps carry their project's slot limit to the permit entity, which keeps the one with the
  // latest time. So the time must increase, even if the clock does not.
  project->modify_time = std::max(deps.now(), project->modify_time + 1);
  project->modified_by = req.user;
  if (++project->version == 1)
    project->create_time = project->modify_time;
  const auto written = deps.records->write_and_wait(
    {{actors::projects_table, project->name, model::encode(*project), row.record_version}});
  if (!written && written.error().code == ec::conflict && row.record_version == 0)
    return error{ec::conflict, "project [" + project->name
                                 + "] already exists; change it with 'tutti project set'"};
  TUTTI_TRY(written);
  if (req.notes)
    for (const auto& change : changes)
      if (change.key() != "description")
        req.notes->side_effects.emplace_back(change.key(), model::to_text(change.value()));
  return project;
}

/// Names what already exists under the prefix of a new project.
result<boost::json::array> project_prefix_warnings(const api_deps& deps, const std::string& name) {
  const auto unmoved = TUTTI_TRY(engine::views::unmoved_workflows(deps.rows, name));
  const auto connections = TUTTI_TRY(deps.records->table(model::connections_table));
  boost::json::array warnings;
  if (!unmoved.empty())
    warnings.emplace_back(fmt::format(
      "existing workflows under the prefix, such as [{1}], keep their owners, and "
      "roles on the project can only view them; move them with 'tutti project move {0} {1}'",
      name, unmoved.front()));
  const auto warn_if_owned = [&](std::string_view kind, const std::string& object) {
    if (model::project_of_name(object) == name)
      warnings.emplace_back(fmt::format(
        "the project's editors can use and replace the existing {} under its prefix, such as [{}]",
        kind, object));
  };
  // A project owns the names that start with `NAME.` or `NAME/`. As '/' directly follows '.' in
  // ASCII, looking at the first name from `NAME.` on is enough.
  const auto first = name + '.';
  if (const auto at = connections->lower_bound(first); at != connections->end())
    warn_if_owned("connections", at->first);
  const auto read = deps.secrets->each(first, [&](const std::string& secret, const auto&) {
    warn_if_owned("secrets", secret);
    return false;
  });
  TUTTI_TRY(read);
  return warnings;
}

engine::views::json_result create_project(const api_deps& deps, const request& req) {
  auto settings = TUTTI_TRY(read_project_settings(req));
  const auto* name_value = settings["name"].if_string();
  const auto name = name_value != nullptr ? std::string{*name_value} : "";
  settings.erase("name");
  TUTTI_TRY(model::check_project_name(name));
  auto warnings = TUTTI_TRY(project_prefix_warnings(deps, name));
  const auto project = TUTTI_TRY(store_project(deps, req, {{.name = name}}, settings));
  auto out = model::project_json(project);
  if (!warnings.empty())
    out["warnings"] = std::move(warnings);
  return boost::json::value(std::move(out));
}

void update_project(const api_deps& deps, const request& req, const responder& to) {
  const auto settings = read_project_settings(req);
  auto row = settings ? project_row_in_path(deps, req) : settings.error();
  const auto project = row ? store_project(deps, req, std::move(*row), *settings) : row.error();
  if (!project)
    return reply(to, project.error());
  // The first message sets the limit that the project's environments share. Its result is ignored:
  // if it is lost, the next step of an environment brings the limit.
  deps.ask(engine::permits_entity(),
           engine::make_message(engine::slot_limit_change(engine::pool_of_environments(*project))),
           [](const result<engine::answer>&) {});
  deps.ask(engine::permits_entity(), engine::make_message(engine::slot_limit_change(*project)),
           [to, body = model::project_json(*project)](const result<engine::answer>& applied) {
             to(applied ? json_response(body) : to_response(applied.error()));
           });
}

status check_project_is_empty(const api_deps& deps, const std::string& name) {
  const auto in_use = [&](std::string_view kind, const std::string& object) {
    return error{ec::conflict, fmt::format("project [{}] still has the {} [{}]; delete it first",
                                           name, kind, object)};
  };
  const auto environments = TUTTI_TRY(actors::environments_of(*deps.records, name));
  const auto workflows = TUTTI_TRY(engine::views::project_workflows(deps.rows, name, 1));
  const auto sources = TUTTI_TRY(engine::views::project_sources(deps.rows, name));
  if (!environments.empty())
    return in_use("environment", environments.front().name);
  if (!workflows.empty())
    return in_use("workflow", workflows.front());
  if (!sources.empty())
    return in_use("source", *sources.begin());
  return unit{};
}

/// The grants and tokens that a later project of the same name must not inherit.
result<std::vector<engine::record_change>> access_of_project(const api_deps& deps,
                                                             const std::string& name) {
  const auto grants = TUTTI_TRY(deps.records->table(grants_table));
  const auto tokens = TUTTI_TRY(auth::token_store{deps.records}.list(deps.now()));
  auto erasures = grants_of_project(*grants, name);
  for (const auto& token : tokens)
    if (model::project_of_account(token.holder.user) == name)
      erasures.push_back({auth::token_table, token.holder.credential});
  return erasures;
}

void delete_project(const deps_ptr& deps, const request& req, const responder& to) {
  const auto row = project_row_in_path(*deps, req);
  const auto empty = row ? check_project_is_empty(*deps, row->project.name) : row.error();
  auto revoked = empty ? access_of_project(*deps, row->project.name) : empty.error();
  if (!revoked)
    return reply(to, revoked.error());
  const auto& name = row->project.name;
  auto erasures = std::move(*revoked);
  erasures.push_back({actors::projects_table, name, std::nullopt, row->record_version});
  // Erase the environment classes if the project has any, or if that cannot be read.
  if (const auto classes = deps->records->get(model::environment_classes_table, name);
      !classes || *classes)
    erasures.push_back({.table = model::environment_classes_table, .key = name});
  const auto respond = [to, name](const result<std::int64_t>& written) {
    to(written ? json_response(boost::json::object{{"name", name}, {"deleted", true}})
               : to_response(written.error()));
  };
  deps->ask(engine::deployments_entity(name), engine::make_message(engine::forget_deployments{}),
            [deps, erasures, respond](const result<engine::answer>& forgotten) {
              if (forgotten)
                deps->records->write(erasures, respond);
              else
                respond(forgotten.error());
            });
}

engine::views::json_result list_projects(const api_deps& deps, const request& req) {
  filter_reader read{req, deps.now()};
  const auto cursor = read.text("cursor");
  const auto size = read.number("first", 50, 1, 200);
  TUTTI_TRY(read.check());
  const auto all = TUTTI_TRY(deps.records->table(actors::projects_table));
  engine::views::pager page{size, engine::views::no_cursor::omitted};
  for (auto at = all->upper_bound(cursor); at != all->end(); ++at) {
    if (!model::environment_part_of(at->first).empty()
        || !may(req, {access::role::view, access::resource::project, at->first}))
      continue;
    if (!page.accepts_next())
      break;
    const auto project = TUTTI_TRY(model::decode<model::project>(at->second.value));
    page.add(at->first, model::project_json(project));
  }
  return page.finish();
}

/// The numbers of all pages add up, so only the first one has the secrets.
engine::views::json_result usage_with_secrets(const api_deps& deps, const model::project& project,
                                              const std::optional<std::string>& cursor) {
  auto usage = TUTTI_TRY(engine::views::project_usage(deps.rows, project, cursor));
  if (!cursor.value_or("").empty())
    return usage;
  auto quota = engine::project_record_quota(actors::secrets_table, project);
  TUTTI_TRY(engine::read_record_usage(deps.rows.of(engine::records_entity()), quota));
  auto& fields = usage.as_object();
  fields["secrets"] = quota.production.count + quota.environments.count;
  fields["secret_bytes"] = quota.production.bytes + quota.environments.bytes;
  fields["max_secret_bytes"] = quota.limit.bytes;
  return usage;
}

} // namespace

status ensure_project(const api_deps& deps, const request& req, const std::string& name) {
  const auto valid = model::check_project_name(name);
  auto project = valid ? actors::require_project(*deps.records, name) : valid.error();
  if (!project && project.error().code == ec::not_found
      && may(req, {access::role::admin, access::resource::cluster}))
    project = store_project(deps, req, {{.name = name}}, {});
  // After a conflict, a concurrent request has just created the project.
  return project || project.error().code == ec::conflict ? status{unit{}} : project.error();
}

void add_project_routes(route_table& to, const deps_ptr& deps) {
  if (!deps->secrets)
    return;
  const std::string all = "/api/v3/projects";
  const auto one = all + "/{project}";
  constexpr auto view = needs::named(access::role::view, access::resource::project, "project");
  add_read(to, needs::filtered(access::resource::project), all,
           [deps](param_reader& read) { return list_projects(*deps, read.asked()); });
  add_read(to, view, one, [deps](param_reader& read) -> engine::views::json_result {
    const auto row = TUTTI_TRY(project_row_in_path(*deps, read.asked()));
    return boost::json::value(model::project_json(row.project));
  });
  add_read(to, view, one + "/usage", [deps](param_reader& read) -> engine::views::json_result {
    const auto row = TUTTI_TRY(project_row_in_path(*deps, read.asked()));
    filter_reader filters{read.asked(), deps->now()};
    const auto cursor = cursor_of_all(filters);
    TUTTI_TRY(filters.check());
    return usage_with_secrets(*deps, row.project, cursor);
  });
  to.add(needs::admin_cluster, {"POST", all,
                                [deps](const request& req, const responder& answer) {
                                  reply(answer, create_project(*deps, req));
                                },
                                body_kind::json});
  to.add(needs::admin_cluster, {"PUT", one,
                                [deps](const request& req, const responder& answer) {
                                  update_project(*deps, req, answer);
                                },
                                body_kind::json});
  to.add(needs::admin_cluster, {"DELETE", one, [deps](const request& req, const responder& answer) {
                                  delete_project(deps, req, answer);
                                }});
  to.add(needs::named(access::role::edit, access::resource::project, "project"),
         {"POST", one + "/actions/move",
          [deps](const request& req, const responder& answer) {
            const auto row = project_row_in_path(*deps, req);
            if (!row)
              return reply(answer, row.error());
            move_into_project(*deps, req, row->project.name, answer);
          },
          body_kind::json});
}

} // namespace tutti::http
