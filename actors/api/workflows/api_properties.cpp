#include "actors/api/api_parts.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/runs/retention_guard.hpp"
#include "actors/api/security/audit_notes.hpp"
#include "actors/api/security/door.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/workflows/risky_settings.hpp"
#include "actors/http/errors.hpp"
#include "actors/security/authorization/checks.hpp"
#include "runtime/access/project_rights.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/cron/push_checks.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/views/rows.hpp"

/// Properties of workflows and their tags, and deletion (spec 05 §2.3 to §2.6).
namespace tutti::http {

namespace {

response properties_response(const engine::answer& answer, engine::time_ms now) {
  const auto* changed = std::get_if<engine::properties_changed>(&answer);
  if (!changed)
    return answer_of(answer);
  auto body = model::to_json(changed->snapshot);
  add_retention_change(body.as_object(), changed->retention, now);
  return json_response(body);
}

void change_properties(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto body = read_body<model::workflow_properties_update_request>(
    asked, "WorkflowPropertiesUpdateRequest");
  if (!body)
    return to(to_response(body.error()));
  if (body->properties) {
    auto found = model::violations(*body->properties, deps.limits());
    for (auto& x : cron::violations(*body->properties))
      found.push_back(std::move(x));
    for (auto& x : unitless_age_hints(body->properties))
      found.push_back(std::move(x));
    if (!found.empty())
      return to(to_response({ec::bad_request, validation_failure, std::move(found)}));
  }
  auto id = read.required_text("workflowId");
  if (body->properties)
    if (auto ok = check_property_rights(asked, id, *body->properties); !ok)
      return to(to_response(ok.error()));
  const auto skip_grace = read.flag("skip_retention_grace", false);
  if (read.refusal())
    return to(*read.refusal());
  if (auto ok = skip_grace ? require(asked, {access::role::admin, access::resource::workflow, id},
                                     "skip the grace period of retention")
                           : check_retention_rights(deps, asked, id, body->properties);
      !ok)
    return to(to_response(ok.error()));
  const auto expected
    = read_workflow_precondition(asked, &engine::workflow_precondition::properties_version);
  if (!expected)
    return to(to_response(expected.error()));
  if (body->properties)
    if (auto ok = note_property_changes(deps, asked, id, *body->properties); !ok)
      return to(to_response(ok.error()));
  const auto of_triggers = body->properties && body->properties->signal_trigger_disabled;
  engine::change_properties order{std::move(*body), {}, skip_grace, *expected};
  order.author.name = asked.user;
  deps.ask(engine::workflow_entity(id), engine::make_message(std::move(order)),
           [then = behind_triggers(deps, id, to), to, of_triggers,
            now = deps.now](result<engine::answer> got) {
             if (!got)
               return to(to_response(got.error()));
             auto out = properties_response(*got, now());
             if (of_triggers)
               then(std::move(out));
             else
               to(std::move(out));
           });
}

void add_tag(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto body = read_body<model::tag>(asked, "Tag");
  if (!body)
    return to(to_response(body.error()));
  if (auto flaw = model::name_flaw(body->name))
    return to(to_response({ec::bad_request, validation_failure, {"name " + *flaw}}));
  const auto expected
    = read_workflow_precondition(asked, &engine::workflow_precondition::properties_version);
  if (!expected)
    return to(to_response(expected.error()));
  engine::change_tag order;
  order.expected = *expected;
  order.tag = std::move(*body);
  order.author.name = asked.user;
  ask(deps, engine::workflow_entity(read.required_text("workflowId")),
      engine::make_message(std::move(order)), to);
}

void remove_tag(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  const auto expected
    = read_workflow_precondition(asked, &engine::workflow_precondition::properties_version);
  if (!expected)
    return to(to_response(expected.error()));
  engine::change_tag order;
  order.expected = *expected;
  order.name = read.required_text("workflowTagName");
  order.author.name = asked.user;
  ask(deps, engine::workflow_entity(read.required_text("workflowId")),
      engine::make_message(std::move(order)), to);
}

/// Returns the latest version if the permission depends on the workflow staying as it is, else 0.
result<std::int64_t> require_to_delete(const api_deps& deps, const request& req,
                                       const std::string& id) {
  using access::role;
  const auto is_editor = !may(req, {role::admin, access::resource::workflow, id})
                         && may(req, {role::edit, access::resource::workflow, id});
  auto level = role::admin;
  std::int64_t latest = 0;
  if (is_editor) {
    const auto state = TUTTI_TRY(engine::views::read_workflow(deps.rows, id));
    const auto first = TUTTI_TRY(engine::views::read_version(deps.rows, id, 1));
    if (state && first) {
      level
        = access::role_to_delete(req.user, access::facts_from(0, state->snapshot.properties).owner,
                                 first->metadata.version_author.name, state->deployed.has_value());
      latest = state->latest_version;
    }
  }
  TUTTI_TRY(require_on_workflow(req, level, id));
  return latest;
}

void remove_workflow(const api_deps& deps, const request& asked, const responder& to) {
  param_reader read{asked};
  auto id = read.required_text("workflowId");
  const auto checked_version = require_to_delete(deps, asked, id);
  if (!checked_version)
    return to(to_response(checked_version.error()));
  if (engine::is_inline(id))
    return to(to_response({ec::unprocessable, "Cannot delete an inline workflow [" + id
                                                + "]; delete the workflow that it belongs to"}));
  auto expected = read_workflow_precondition(asked, &engine::workflow_precondition::latest_version);
  if (!expected)
    return to(to_response(expected.error()));
  if (*checked_version != 0 && !*expected)
    *expected = engine::workflow_precondition{.latest_version = *checked_version};
  ask_for_event(deps, engine::workflow_entity(id),
                engine::make_message(engine::delete_workflow{asked.user, *expected}), 200,
                erasing_grants(deps, id, to));
}

} // namespace

void add_property_routes(route_table& to, const deps_ptr& deps) {
  auto add = [&](need wanted, const char* method, std::string path, auto serve, body_kind kind) {
    to.add(wanted, {method, std::move(path),
                    [deps, serve](request asked, responder answer) { serve(*deps, asked, answer); },
                    kind, true});
  };
  add(needs::edit_workflow, "POST", workflow_path + "/properties", change_properties,
      body_kind::json);
  add(needs::edit_workflow, "POST", workflow_path + "/properties/tag", add_tag, body_kind::json);
  add(needs::edit_workflow, "DELETE", workflow_path + "/properties/tag/{workflowTagName}",
      remove_tag, body_kind::any);
  add(needs::in_handler(access::role::admin, access::resource::workflow), "DELETE", workflow_path,
      remove_workflow, body_kind::any);
}

} // namespace tutti::http
