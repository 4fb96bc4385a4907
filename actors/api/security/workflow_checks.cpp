#include "actors/api/security/workflow_checks.hpp"

#include "actors/api/security/permissions.hpp"
#include "actors/http/params.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/security/authorization/grants.hpp"
#include "runtime/access/run_params.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/run/restricted_preflight.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/step_types/connections.hpp"

#include <algorithm>
#include <charconv>
#include <set>

namespace tutti::http {

namespace {

status require_edit(const request& asked, const std::string& id, std::string purpose) {
  return asked.rights->require(
    {{access::role::edit, access::resource::workflow, id}, std::move(purpose)});
}

bool may_edit_workflow(const request& asked, const std::string& id) {
  return may(asked, {access::role::edit, access::resource::workflow, id});
}

struct version_choice {
  std::int64_t number = 0; ///< 0 if there is no such version
  std::int64_t active = 0;
};

result<version_choice> choose_version_number(const api_deps& deps, const std::string& id,
                                             const std::string& version) {
  const auto state = engine::views::read_workflow(deps.rows, id);
  if (!state)
    return state.error();
  if (!*state)
    return version_choice{};
  const auto latest = (*state)->latest_version;
  version_choice out{.active = (*state)->active_version};
  const auto name = lower(version);
  if (name == "latest" || (name == "default" && out.active == 0))
    out.number = latest;
  else if (name == "active" || name == "default")
    out.number = out.active;
  else
    std::from_chars(version.data(), version.data() + version.size(), out.number);
  out.number = out.number < 0 || out.number > latest ? 0 : out.number;
  return out;
}

/// An empty definition if there is no such version.
result<model::workflow> definition_named(const api_deps& deps, const std::string& id,
                                         const std::string& version) {
  const auto chosen = choose_version_number(deps, id, version);
  if (!chosen)
    return chosen.error();
  if (chosen->number == 0)
    return model::workflow{};
  auto found = engine::views::read_version(deps.rows, id, chosen->number);
  if (!found)
    return found.error();
  return *found ? std::move((*found)->workflow) : model::workflow{};
}

/// Checks the version, and keeps a push in the meantime from turning it into an inactive one.
status pin_version(const request& asked, const std::string& id, std::string& version) {
  if (auto ok = check_version_rights(asked, id, version); !ok)
    return ok;
  if (lower(version) == "latest" && !may_edit_workflow(asked, id))
    version = "active";
  return unit{};
}

/// As in Maestro, a node without a login ignores validators unless the client asks for them.
status mark_for_validators(const request& asked, model::param_map& given) {
  param_reader read{asked};
  if (read.flag("validate", false) || asked.rights)
    access::mark_supplied(given);
  return read.refusal() ? status{bad_request("validate must be true or false")} : unit{};
}

/// A restart keeps its version, which must not let `run` get around the guards of the active one.
status check_against_active_version(const request& asked, const std::string& id,
                                    const std::string& version, const model::param_map& given) {
  const auto& deps = asked.rights->deps();
  const auto own = definition_named(deps, id, version);
  const auto active = own ? definition_named(deps, id, "active") : own.error();
  if (!active)
    return active.error();
  const auto guards = [](const model::workflow& definition, const std::string& name) {
    const auto* x = definition.params ? definition.params->find(name) : nullptr;
    return x ? std::optional{std::pair{x->mode.value_or(model::param_mode::mutable_always),
                                       x->validator}}
             : std::nullopt;
  };
  for (const auto& x : given)
    if (active->steps.empty() || guards(*own, x.first) != guards(*active, x.first))
      return require_edit(asked, id,
                          "set the param [" + x.first + "] in version " + version
                            + ", as no active version declares it in the same way");
  return unit{};
}

/// What the latest version does with signals was allowed when it was pushed.
status check_signal_rights(const request& asked, const model::workflow& definition) {
  const auto wanted = access::signal_rights(definition);
  if (wanted.empty())
    return unit{};
  const auto before = definition_named(asked.rights->deps(), definition.id, "latest");
  if (!before)
    return before.error();
  std::set<std::string> allowed;
  for (const auto& x : access::signal_rights(*before))
    allowed.insert(to_string(x));
  for (const auto& x : wanted)
    if (allowed.insert(to_string(x)).second)
      if (auto ok = asked.rights->require({x, "push a definition that uses this signal"}); !ok)
        return ok;
  return unit{};
}

/// The job template of a step may name any connection.
status check_connection_rights(const request& asked, const model::step& step) {
  auto names = model::step_types::named_connections(step);
  if (!names)
    return names.error();
  if (model::step_types::may_inherit_connection(step))
    names->set("", "*");
  for (const auto& entry : *names)
    if (auto ok
        = asked.rights->require({{access::role::run, access::resource::connection, entry.second},
                                 "change steps of another owner that can use this connection"});
        !ok)
      return ok;
  return unit{};
}

/// Who writes a step can read its secrets, so the owner's right to them is not enough.
status check_secret_rights(const request& asked, const std::vector<model::step>& steps) {
  for (const auto& step : steps) {
    for (const auto& x : step.secrets.value_or(model::secret_references{}))
      if (auto ok
          = asked.rights->require({{access::role::run, access::resource::secret, x.second.secret},
                                   "change steps of another owner that get this secret"});
          !ok)
        return ok;
    if (auto ok = check_connection_rights(asked, step); !ok)
      return ok;
    if (auto ok = step.steps ? check_secret_rights(asked, *step.steps) : unit{}; !ok)
      return ok;
  }
  return unit{};
}

/// Likewise, who writes a step decides what its worker gets.
status check_step_type_rights(const request& asked, const std::vector<model::step>& steps) {
  const auto& restricted = asked.rights->deps().rights.restricted_step_types;
  for (const auto& step : steps) {
    const auto type = step.sub_type.value_or("");
    if (step.type == model::step_type::worker && access::is_restricted_step_type(restricted, type))
      if (auto ok = asked.rights->require({{access::role::view, access::resource::step_type, type},
                                           "push steps of this restricted type"});
          !ok)
        return ok;
    if (auto ok = step.steps ? check_step_type_rights(asked, *step.steps) : unit{}; !ok)
      return ok;
  }
  return unit{};
}

status check_demands(const request& asked, const std::string& id,
                     const access::workflow_facts& facts, const model::properties& given) {
  for (auto& x : access::property_demands(asked.caller, id, facts, given))
    if (auto ok = asked.rights->require(std::move(x)); !ok)
      return ok;
  // The owner's groups must be on record before a step acts with them.
  if ((given.owner ? access::facts_from(0, given).owner : facts.owner) != asked.caller.user)
    return unit{};
  auto& records = *asked.rights->deps().records;
  if (auto changes = remember_user(records, asked.caller, true, asked.notes.get());
      !changes.empty())
    if (const auto written = records.write_and_wait(std::move(changes)); !written)
      return written.error();
  return unit{};
}

bool sets_step_params(const model::restart_config& x) {
  return x.step_restart_params
         && std::any_of(x.step_restart_params->begin(), x.step_restart_params->end(),
                        [](const auto& step) { return !step.second.empty(); });
}

status mark_restart_params(const request& asked, std::optional<model::restart_config>& config,
                           model::param_map& of_workflow) {
  if (config && config->step_restart_params)
    for (auto& step : *config->step_restart_params)
      if (auto ok = mark_for_validators(asked, step.second); !ok)
        return ok;
  return mark_for_validators(asked, of_workflow);
}

status check_initiator_rights(const request& asked, const std::string& workflow_id,
                              const model::initiator& by) {
  // Ancestors would tie the run to steps of other workflows.
  if (!by.ancestors.empty())
    return bad_request("initiator.ancestors is reserved for steps that start runs; remove it");
  if (by.signal_id_map)
    for (const auto& x : *by.signal_id_map)
      if (auto ok = require(asked, {access::role::view, access::resource::signal, x.first}); !ok)
        return ok;
  if (by.type != model::initiator_type::manual || by.params || by.timezone)
    return require_edit(asked, workflow_id, "start a run on behalf of a trigger");
  return unit{};
}

} // namespace

status require_on_workflow(const request& asked, access::role level, const std::string& id) {
  return require(asked, {level, access::resource::workflow, id});
}

status check_push_rights(const request& asked, model::workflow_create_request& body, bool dry) {
  if (!asked.rights)
    return unit{};
  const std::string id = body.workflow.id;
  if (auto ok = require_on_workflow(asked, dry ? access::role::view : access::role::edit, id); !ok)
    return ok;
  const auto facts = read_access_facts(asked.rights->deps(), id);
  if (!facts)
    return facts.error();
  if (facts->internal_id == 0) {
    auto& properties = body.properties ? *body.properties : body.properties.emplace();
    if (!properties.owner)
      properties.owner = model::user{asked.caller.user, {}, false};
  }
  if (dry)
    return unit{};
  if (auto ok = check_signal_rights(asked, body.workflow); !ok)
    return ok;
  if (auto ok = check_step_type_rights(asked, body.workflow.steps); !ok)
    return ok;
  if (facts->internal_id != 0 && facts->owner != asked.caller.user)
    if (auto ok = check_secret_rights(asked, body.workflow.steps); !ok)
      return ok;
  return check_demands(asked, id, *facts, body.properties.value_or(model::properties{}));
}

status check_property_rights(const request& asked, const std::string& workflow_id,
                             const model::properties& given) {
  if (!asked.rights)
    return unit{};
  const auto facts = read_access_facts(asked.rights->deps(), workflow_id);
  return facts ? check_demands(asked, workflow_id, *facts, given) : facts.error();
}

status check_version_rights(const request& asked, const std::string& workflow_id,
                            const std::string& version) {
  if (!asked.rights || lower(version) == "active" || may_edit_workflow(asked, workflow_id))
    return unit{};
  const auto chosen = choose_version_number(asked.rights->deps(), workflow_id, version);
  if (!chosen)
    return chosen.error();
  if (chosen->number == 0 || chosen->number == chosen->active)
    return unit{};
  return require_edit(asked, workflow_id, access::inactive_version_purpose(chosen->number));
}

status check_param_rights(const request& asked, const std::string& workflow_id,
                          const std::string& version, model::param_map& given) {
  if (auto ok = mark_for_validators(asked, given); !ok)
    return ok;
  if (given.empty() || may_edit_workflow(asked, workflow_id))
    return unit{};
  const auto& deps = asked.rights->deps();
  const auto facts = read_access_facts(deps, workflow_id);
  const auto definition = facts ? definition_named(deps, workflow_id, version) : facts.error();
  if (!definition)
    return definition.error();
  auto purpose = access::params_beyond_run(*definition, facts->control, given);
  access::mark_restricted(*definition, facts->control, given);
  if (!purpose)
    purpose = engine::find_restricted_use(*definition, facts->control, given);
  return purpose ? require_edit(asked, workflow_id, *purpose) : unit{};
}

status check_start_rights(const request& asked, const std::string& workflow_id,
                          engine::start_run& order) {
  auto& body = order.request;
  if (auto ok = asked.rights ? check_initiator_rights(asked, workflow_id, body.initiator) : unit{};
      !ok)
    return ok;
  if (auto ok = pin_version(asked, workflow_id, order.version); !ok)
    return ok;
  return body.run_params ? check_param_rights(asked, workflow_id, order.version, *body.run_params)
                         : unit{};
}

status check_restart_rights(const request& asked, const engine::views::run_name& named,
                            engine::views::restart_point& point) {
  auto& config = point.order.restart;
  auto& given = config && config->restart_params ? *config->restart_params : point.order.run_params;
  if (auto ok = mark_restart_params(asked, config, given); !ok || !asked.rights)
    return ok;
  if (auto ok = asked.rights->require(
        {{access::role::run, access::resource::workflow, point.run.workflow_id},
         "restart a run that one of its steps has started"});
      !ok)
    return ok;
  if (auto& version = point.order.version)
    if (auto ok = pin_version(asked, point.run.workflow_id, version->name); !ok)
      return ok;
  const auto of_steps = config && sets_step_params(*config);
  if (given.empty() && !of_steps)
    return unit{};
  const auto& deps = asked.rights->deps();
  const auto id = pushed_workflow_id(deps, named.workflow_id);
  const auto facts = id ? read_access_facts(deps, *id) : id.error();
  const auto view = facts ? engine::views::read_run(deps.rows, named) : facts.error();
  if (!view)
    return view.error();
  if (const auto& owner = view->run->properties().owner; owner != facts->owner)
    return asked.rights->require({{access::role::admin, access::resource::cluster},
                                  "set params of a run of the former owner [" + owner + "]"});
  if (of_steps || *id != named.workflow_id)
    return require_edit(asked, *id, "set params of a step or an iteration");
  if (point.order.version)
    return require_edit(asked, *id, "set params together with another version");
  const auto version = std::to_string(view->run->spec.version_id);
  if (auto ok = check_param_rights(asked, *id, version, given);
      !ok || may_edit_workflow(asked, *id))
    return ok;
  return check_against_active_version(asked, *id, version, given);
}

void mark_announced_params(const request& asked, model::signal_instance& signal) {
  if (!signal.params || may(asked, {access::role::edit, access::resource::signal, signal.name}))
    return;
  for (auto& x : *signal.params)
    x.second.origin = model::origin::supplied | model::origin::announced;
}

status check_upload_rights(const request& asked, std::string& workflow_id) {
  if (!asked.rights)
    return unit{};
  auto id = pushed_workflow_id(asked.rights->deps(),
                               asked.caller.step ? asked.caller.step->workflow_id : workflow_id);
  if (!id)
    return id.error();
  workflow_id = std::move(*id);
  if (workflow_id.empty())
    return asked.rights->require({{access::role::edit, access::resource::cluster},
                                  "upload output data without a workflow_id"});
  return require_on_workflow(asked, access::role::edit, workflow_id);
}

} // namespace tutti::http
