#include "actors/api/deployments/checks.hpp"

#include "actors/api/deployments/documents.hpp"
#include "actors/api/deployments/responses.hpp"
#include "actors/api/environments/deployment.hpp"
#include "actors/api/environments/selection.hpp"
#include "actors/api/projects/deployed_names.hpp"
#include "actors/api/projects/ownership.hpp"
#include "actors/api/runs/retention_guard.hpp"
#include "actors/api/security/audit_notes.hpp"
#include "actors/api/security/credential_warnings.hpp"
#include "actors/api/security/identity_routes.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/sources/routes.hpp"
#include "actors/api/workflows/approver_warnings.hpp"
#include "actors/api/workflows/date_hints.hpp"
#include "actors/api/workflows/ineffective_settings.hpp"
#include "actors/api/workflows/risky_settings.hpp"
#include "actors/security/connections/connection_store.hpp"
#include "runtime/dsl/changes.hpp"
#include "runtime/engine/entities/deployment/workflow_rules.hpp"
#include "runtime/engine/entities/signal/source/state.hpp"
#include "runtime/engine/state/retention_policy.hpp"
#include "runtime/model/connections/public_view.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/plans/push_plan.hpp"
#include "runtime/views/catalog/run_end_signals.hpp"
#include "runtime/views/catalog/unwritten_tables.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

// Checks each object of a deployment as a single push would, and describes its change for the plan.
// A deployment writes its objects after its commit point, without passing the routes of single
// pushes. So their validation, permission checks and warnings must all happen here, and nothing is
// written.
//
// The *draft* holds the deployment while it is checked: each file's *document*, and the *object*
// (such as a workflow or connection) that it defines. An object is *written* if it is created or
// updated, and *retired* if it is pruned because its file is gone.
//
// Errors are collected in the draft by file, so one response reports all of them. Unchanged
// workflows are validated again if a template changes. A dry run needs only the role `view`, so
// details of connections, sources and templates are shown only to editors.
namespace tutti::http {

namespace {

class deployment_checks {
public:
  deployment_checks(const api_deps& deps, const request& req, deployment_draft& draft)
    : deps_(deps),
      req_(req),
      draft_(draft),
      owner_(model::project_owner(draft.target.full_name())) {}

  /// Rejects names that the project may not deploy. This precedes the comparison, whose errors
  /// would reveal the objects of other teams.
  void check_names() {
    for (std::size_t index = 0; index < draft_.objects.size(); ++index)
      if (draft_.objects[index].is_written())
        if (const auto ok = check_deployed_name(deps_, draft_, index); !ok)
          draft_.reject(index, ok.error());
  }

  /// Checks all objects, and returns the plan's entry for each one that is not unchanged.
  boost::json::array check_objects() {
    using enum engine::object_action;
    const auto changes_templates = std::ranges::any_of(draft_.templates, [&](const auto& entry) {
      return draft_.objects[entry.second].is_written()
             || draft_.objects[entry.second].action == retire;
    });
    boost::json::array changes;
    for (std::size_t index = 0; index < draft_.objects.size(); ++index) {
      auto& object = draft_.objects[index];
      auto& document = draft_.manifest.documents[index];
      if (object.action == retire && is_ignored(document.path))
        draft_.reject(
          index,
          bad_request(fmt::format(
            "this file was skipped or has no definitions, so the {} [{}] would be retired; to "
            "retire it, delete the file or add it to [exclude] in the project file",
            to_string(object.kind), document.name)));
      const auto* push = std::get_if<engine::packed_push>(&object.definition);
      if (push)
        document.deployed_digest = push->deployed.mark.digest;
      if (push && (object.is_written() || (object.action == unchanged && changes_templates)))
        judge_deployed_workflow(draft_, index, *deps_.language, deps_.now(),
                                deps_.default_params.get());
      if (const auto ok = check_deployed_settings(object); !ok)
        draft_.reject(index, ok.error());
      document.action = object.action;
      if (const auto ok = report_unusable_credentials(index); !ok)
        draft_.reject(index, ok.error());
      if (object.action == unchanged || !is_reported(document))
        continue;
      object_difference difference;
      if (const auto ok = check_object(object, difference); !ok)
        draft_.reject(index, ok.error());
      changes.emplace_back(change_json(document, difference, object.warnings));
      // Charge several bytes for each character, because the response is in memory both as JSON
      // values and as text.
      constexpr std::size_t bytes_per_character = 6;
      if (!draft_.charge_memory(index, bytes_per_character
                                         * boost::json::serialize(changes.back()).size()))
        break;
    }
    if (req_.notes && !guarded_changes_.empty())
      req_.notes->changes.emplace_back("access_control_or_retention_of",
                                       boost::json::serialize(guarded_changes_));
    return changes;
  }

private:
  /// Whether the client has reported the file, or a directory above it, as existing but without
  /// definitions.
  bool is_ignored(const std::string& path) const {
    const auto& ignored = draft_.manifest.ignored;
    for (auto end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1))
      if (std::ranges::binary_search(ignored, path.substr(0, end + 1)))
        return true;
    return std::ranges::binary_search(ignored, path);
  }

  /// A rollback restores versions that were accepted, and must not fail on a newer check.
  status check_deployed_settings(const engine::project_object& object) const {
    if (object.kind != engine::object_kind::workflow || !object.is_written() || draft_.is_rollback)
      return unit{};
    const auto definition = TUTTI_TRY(deployed_definition(object));
    return check_settings_apply(deps_, definition);
  }

  /// Also checks an unchanged workflow, because its grant may still be missing, or was revoked.
  status report_unusable_credentials(std::size_t index) {
    const auto& object = draft_.objects[index];
    const auto is_unchanged = object.action == engine::object_action::unchanged;
    if (!req_.rights || object.kind != engine::object_kind::workflow
        || !(object.is_written() || is_unchanged))
      return unit{};
    const auto definition = TUTTI_TRY(deployed_definition(object));
    for (auto& message : credential_warnings(req_, definition, owner_))
      draft_.report(index,
                    {.kind = consequence_kind::unusable_credential, .message = std::move(message)});
    return unit{};
  }

  /// A file that has not changed may not have been parsed. Its definition is the latest version.
  result<model::workflow> deployed_definition(const engine::project_object& object) const {
    if (const auto* packed = std::get_if<engine::packed_push>(&object.definition)) {
      auto push = TUTTI_TRY(packed->unpack());
      return std::move(push.request.workflow);
    }
    const auto state = TUTTI_TRY(engine::views::read_workflow(deps_.rows, object.name));
    auto version = TUTTI_TRY(
      engine::views::read_version(deps_.rows, object.name, state ? state->latest_version : 0));
    return version ? std::move(version->workflow) : model::workflow{};
  }

  status check_object(engine::project_object& object, object_difference& difference) {
    if (object.action == engine::object_action::skip
        && object.kind == engine::object_kind::connection)
      warn_about_missing_connection(object);
    if (!object.is_written() && object.action != engine::object_action::retire)
      return unit{};
    if (object.kind == engine::object_kind::workflow)
      return check_workflow(object, difference);
    // A viewer of the project may be denied its connections and sources.
    if (!draft_.is_editor)
      return unit{};
    difference = difference_of_settings(object);
    // The steps of all teams may use a template that an administrator has pushed.
    if (const auto* present = std::get_if<model::job_template>(&object.present);
        present && present->metadata
        && present->metadata->owner.value_or(model::user{}).name != owner_)
      return require(req_, {access::role::admin, access::resource::cluster},
                     "change a job template that the project does not own");
    if (const auto* source = std::get_if<model::source>(&object.definition))
      return check_deployed_source(deps_, req_, *source, object.warnings);
    if (const auto* connection = std::get_if<model::connection>(&object.definition))
      return check_connection(*connection, object.warnings);
    return unit{};
  }

  /// An environment skips production's connections. Warns if nothing else gives it one of that
  /// name: a file of this deployment, the environment's class, or an earlier push.
  void warn_about_missing_connection(engine::project_object& skipped) const {
    const auto replaces = [&](const engine::project_object& other) {
      return other.kind == skipped.kind && other.name == skipped.name && other.is_written();
    };
    if (!draft_.target.environment.empty() && std::ranges::none_of(draft_.objects, replaces)
        && !draft_.environment.own_class().connections.contains(model::plain_name(skipped.name))
        && !actors::find_connection(*deps_.records, skipped.name))
      skipped.warnings.emplace_back("the environment has no connection of this name; push one with "
                                    "--env, or set environment_connections in the project file");
  }

  status check_connection(const model::connection& connection,
                          std::vector<std::string>& warnings) const {
    for (const auto& secret : connection.secrets)
      TUTTI_TRY(require_for_owner(req_, owner_,
                                  {access::role::run, access::resource::secret, secret},
                                  "deploy a connection that uses this secret"));
    TUTTI_TRY(add_environment_warnings(deps_, draft_.environment, connection, warnings));
    const auto options = TUTTI_TRY(model::parse_text(connection.options));
    if (const auto plain = model::plain_credentials(options.as_object()); !plain.empty())
      warnings.push_back(
        fmt::format("the value of {} is stored unencrypted and is not masked in logs; store it "
                    "with 'tutti secret set', and write {{secret: NAME}}",
                    fmt::join(plain, ", ")));
    return unit{};
  }

  /// What the push would change. A workflow that is being retired has no push.
  result<engine::push_plan> plan_of(const engine::project_object& object,
                                    const std::optional<engine::push_definition>& push) const {
    if (!push)
      return engine::plan_no_push(deps_.rows, object.name);
    return engine::plan_push({.rows = &deps_.rows,
                              .around = {.now = deps_.now(),
                                         .make_uuid = deps_.make_uuid,
                                         .options = deps_.engine_options.get(),
                                         .language = deps_.language.get()}},
                             *push);
  }

  /// The active version, else the latest, else null.
  result<boost::json::value> present_definition(const std::string& id,
                                                const engine::workflow_outline& present) const {
    if (present.latest_version == 0)
      return boost::json::value{};
    const auto version = TUTTI_TRY(engine::views::read_version(
      deps_.rows, id,
      present.active_version != 0 ? present.active_version : present.latest_version));
    return version ? model::to_json(version->workflow) : boost::json::value{};
  }

  status check_workflow(engine::project_object& object, object_difference& difference) {
    std::optional<engine::push_definition> push;
    if (const auto* packed = std::get_if<engine::packed_push>(&object.definition)) {
      push = TUTTI_TRY(packed->unpack());
      TUTTI_TRY(check_shorter_retention(object, *push));
    }
    const auto plan = TUTTI_TRY(plan_of(object, push));
    const auto before = TUTTI_TRY(present_definition(object.name, plan.before));
    const auto properties_before = model::to_json(plan.before.properties);
    if (plan.before.active_version != 0)
      difference.triggers_before = dsl::enabled_triggers({before, properties_before});
    if (!push)
      return unit{};
    const auto after = model::to_json(push->request.workflow);
    const auto properties_after = model::to_json(plan.after.properties);
    if (plan.after.active_version != 0)
      difference.triggers_after = dsl::enabled_triggers({after, properties_after});
    if (!before.is_null())
      difference.changes = dsl::changed_parts({before, properties_before},
                                              {after, properties_after});
    add_workflow_warnings(push->request, plan, object.warnings);
    return draft_.is_editor ? check_workflow_rights(push->request, plan)
                            : require_on_workflow(req_, access::role::view, object.name);
  }

  /// Handles a push that shortens the retention, and so would remove runs. A rollback keeps the
  /// longer retention instead. A *preview* is a deployment to an environment, or a viewer's dry
  /// run, as for a pull request. It gets a warning about the role that production will require.
  status check_shorter_retention(engine::project_object& object,
                                 engine::push_definition& push) const {
    const auto keeps_longer = draft_.is_rollback;
    const auto is_preview = !draft_.is_editor || !draft_.target.environment.empty();
    if (!keeps_longer && !(is_preview && req_.rights))
      return unit{};
    const auto id = keeps_longer ? object.name : std::string{model::plain_name(object.name)};
    const auto state = TUTTI_TRY(engine::views::read_workflow(deps_.rows, id));
    if (!state || state->latest_version == 0)
      return unit{};
    const auto next = engine::deployed_properties(*state, *push.request.properties).retention;
    if (next == state->snapshot.properties.retention
        || !TUTTI_TRY(shortens_retention(deps_, id, next.value_or(model::retention{}))))
      return unit{};
    push.deployed->keeps_retention = keeps_longer;
    std::get<engine::packed_push>(object.definition).deployed = *push.deployed;
    object.warnings.emplace_back(
      keeps_longer ? "the workflow keeps its longer retention, so that the rollback removes no runs"
                   : "this shortens the retention in production, so deploying it there requires "
                     "admin on the project");
    return unit{};
  }

  void add_workflow_warnings(const model::workflow_create_request& body,
                             const engine::push_plan& plan,
                             std::vector<std::string>& warnings) const {
    const auto out = std::back_inserter(warnings);
    std::ranges::copy(plan.warnings, out);
    if (plan.retention)
      warnings.push_back(engine::retention_warning(*plan.retention, deps_.now()));
    if (deps_.hook_warnings)
      std::ranges::move(deps_.hook_warnings(req_, body.workflow, owner_), out);
    std::ranges::move(approver_warnings(req_, body), out);
    std::ranges::move(identity_warnings(deps_, body.workflow), out);
    std::ranges::move(provider_warnings(deps_, body), out);
    std::ranges::move(risky_setting_hints(body), out);
    std::ranges::move(utc_date_notes(body.workflow), out);
    auto rows = deps_.rows;
    rows.visible = visibility_in({}, req_.rights);
    const auto is_deployed = [this](const std::string& table) { return may_write(table); };
    std::ranges::move(engine::views::unwritten_table_warnings(rows, body.workflow, is_deployed),
                      out);
    const auto has_workflow = [this](const std::string& id) {
      return std::ranges::any_of(draft_.objects, [&](const engine::project_object& object) {
        return object.name == id && std::holds_alternative<engine::packed_push>(object.definition);
      });
    };
    std::ranges::move(engine::views::run_end_signal_warnings(rows, body.workflow, has_workflow),
                      out);
  }

  /// Whether a workflow of this deployment may write the table. The search unpacks every
  /// definition, so a large project is assumed to write it.
  bool may_write(const std::string& table) const {
    constexpr std::size_t searched_objects_max = 200;
    return draft_.objects.size() > searched_objects_max
           || std::ranges::any_of(draft_.objects, [&](const engine::project_object& object) {
                const auto* packed = std::get_if<engine::packed_push>(&object.definition);
                const auto push = packed ? packed->unpack() : error{};
                return push && engine::views::may_write_table(push->request.workflow, table);
              });
  }

  /// Checks the permissions of the push, with the properties that the workflow will have. A removed
  /// access control or retention is passed as an empty one, so that removing the setting takes the
  /// same permission as changing it.
  status check_workflow_rights(model::workflow_create_request body, const engine::push_plan& plan) {
    const auto& before = plan.before.properties;
    auto& after = body.properties.emplace(plan.after.properties);
    if (before.access_control != after.access_control || before.retention != after.retention) {
      after.access_control = after.access_control.value_or(model::access_control{});
      after.retention = after.retention.value_or(model::retention{});
      guarded_changes_.emplace_back(std::string{body.workflow.id});
    }
    const auto ok = check_push_rights(req_, body, false);
    return ok ? check_retention_rights(deps_, req_, body.workflow.id, body.properties) : ok;
  }

  const api_deps& deps_;
  const request& req_;
  deployment_draft& draft_;
  std::string owner_;
  /// The workflows whose access control or retention changes, for the audit entry.
  boost::json::array guarded_changes_;
};

} // namespace

status compare_deployment(const api_deps& deps, const request& req, deployment_draft& draft) {
  deployment_checks{deps, req, draft}.check_names();
  TUTTI_TRY(engine::compare_objects(deps.rows, draft.target, draft.objects));
  for (std::size_t index = 0; index < draft.objects.size(); ++index)
    if (const auto& refusal = draft.objects[index].refusal)
      draft.reject(index, *refusal);
  return unit{};
}

result<boost::json::array> check_deployment(const api_deps& deps, const request& req,
                                            deployment_draft& draft) {
  auto changes = deployment_checks{deps, req, draft}.check_objects();
  if (draft.failure)
    return *draft.failure;
  return changes;
}

} // namespace tutti::http
