#include "runtime/model/environments/definitions.hpp"

#include "runtime/model/environments/names.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <boost/json.hpp>

// Renames a definition for an environment, such as a branch's copy of a project (decision 75). Its
// own name, and each name of a secret, connection, signal and tag in it, get the environment's
// prefix, so that it cannot reach production's. A subworkflow or job template is renamed only if it
// belongs to the environment. Only literal names can be renamed here; a step maps computed ones
// when it uses them.
namespace tutti::model {

namespace {

/// Replaces the names in the parts of a definition.
struct environment_renamer {
  std::string_view environment;
  own_template_test has_template{};
  bool removes_prefix = false;

  void rename(std::string& name) const {
    name = removes_prefix ? without_prefix(name) : name_in_environment(environment, name);
  }

  /// In a tag, the prefix can follow the kind of the tag.
  std::string without_prefix(std::string name) const {
    const auto prefix = environment_prefix(environment);
    if (const auto at = name.find(prefix); at != std::string::npos)
      name.erase(at, prefix.size());
    return name;
  }

  /// Renames a job template only if the environment has its own. All others are shared with
  /// production, which is safe because they hold no credentials.
  void rename_template(std::string& job_type) const {
    if (removes_prefix || (has_template && has_template(job_type)))
      rename(job_type);
  }

  void rename_callee(std::string& id) const {
    if (deploys_workflow(environment, id))
      rename(id);
  }

  // NOLINTNEXTLINE(misc-no-recursion): as deep as the descriptor
  void rename_connections(const step_types::param_spec& spec, param_map& params) const {
    auto* found = params.find(spec.name);
    auto* literal = found && found->literal ? &found->literal->v : nullptr;
    if (auto* name = std::get_if<std::string>(literal); name && spec.is_connection)
      rename(*name);
    auto* inner = std::get_if<param_map>(literal);
    auto* strings = std::get_if<string_map>(literal);
    for (const auto& entry : spec.entries) {
      if (inner)
        rename_connections(entry, *inner);
      if (auto* name = strings && entry.is_connection ? strings->find(entry.name) : nullptr)
        rename(*name);
    }
  }

  void rename_in_params(step_type type, param_map& params) const {
    const auto* descriptor = step_types::find(type);
    if (const auto* map = descriptor ? step_types::map_spec(*descriptor) : nullptr)
      rename_connections(*map, params);
    auto* callee = type == step_type::subworkflow ? params.find("subworkflow_id") : nullptr;
    if (auto* id = std::get_if<std::string>(callee && callee->literal ? &callee->literal->v
                                                                      : nullptr))
      rename_callee(*id);
  }

  /// Renames the secrets and connections in `python.uses`, whose entries look like `secret:NAME`.
  void rename_declared_uses(step& definition) const {
    auto uses = step_types::python::declared_uses(definition);
    if (uses.empty())
      return;
    for (auto& use : uses) {
      const auto start = use.find(':') + 1;
      auto name = use.substr(start);
      if (!use.starts_with("step_type:") && use != "connection:*" && !is_identity_token(name))
        rename(name);
      use.replace(start, std::string::npos, name);
    }
    auto& settings = std::get<param_map>(definition.params->find("python")->literal->v);
    settings.find("uses")->literal = value{std::move(uses)};
  }

  void rename_signals(step& definition) const {
    if (definition.signal_dependencies)
      for (auto& signal : *definition.signal_dependencies)
        rename(signal.name);
    if (definition.signal_outputs)
      for (auto& signal : *definition.signal_outputs)
        rename(signal.name);
  }

  // NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
  void rename_in_step(step& definition) const {
    rename_signals(definition);
    rename_declared_uses(definition);
    if (definition.secrets)
      for (auto& entry : *definition.secrets)
        if (!is_identity_token(entry.second.secret))
          rename(entry.second.secret);
    if (definition.tags)
      for (auto& one : *definition.tags)
        one.name = removes_prefix ? without_prefix(one.name)
                                  : tag_in_environment(environment, one.name);
    if (definition.params)
      rename_in_params(definition.type, *definition.params);
    if (definition.sub_type && definition.type == step_type::template_)
      rename_callee(*definition.sub_type);
    if (definition.sub_type && step_types::runs_job(definition.type))
      rename_template(*definition.sub_type);
    if (definition.job_template)
      rename_template(definition.job_template->name);
    if (definition.steps)
      for (auto& inner : *definition.steps)
        rename_in_step(inner);
  }

  void rename_in_trigger(signal_trigger& trigger) const {
    if (!trigger.definitions)
      return;
    ordered_map<signal_trigger_entry> renamed;
    for (const auto& [name, entry] : *trigger.definitions) {
      auto signal = name;
      rename(signal);
      renamed.set(std::move(signal), entry);
    }
    trigger.definitions = std::move(renamed);
  }

  void rename_below(workflow& definition) const {
    for (auto& one : definition.steps)
      rename_in_step(one);
    if (definition.signal_triggers)
      for (auto& trigger : *definition.signal_triggers)
        rename_in_trigger(trigger);
  }

  void rename_in_template(job_template_definition& definition) const {
    rename(definition.job_type);
    if (!definition.inherit_from)
      return;
    string_map parents;
    for (const auto& [name, version] : *definition.inherit_from) {
      auto parent = name;
      rename_template(parent);
      parents.set(std::move(parent), version);
    }
    definition.inherit_from = std::move(parents);
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded by the depth limit of documents
  void rename_secrets(boost::json::value& json) const {
    if (auto* items = json.if_array())
      for (auto& item : *items)
        rename_secrets(item);
    if (auto* entries = json.if_object())
      for (auto& entry : *entries) {
        if (entry.key() == "secret" && entry.value().is_string())
          entry.value() = name_in_environment(environment, entry.value().get_string().subview());
        rename_secrets(entry.value());
      }
  }

  status rename_secrets_in_text(std::string& json) const {
    auto parsed = TUTTI_TRY(parse_text(json));
    rename_secrets(parsed);
    json = to_text(parsed);
    return unit{};
  }

  /// Renames, but fails if the name with its prefix would exceed `size_max`.
  status rename_within(std::string& name, std::size_t size_max) const {
    if (name_in_environment(environment, name).size() > size_max)
      return bad_request("the name [" + name + "] is too long for the environment ["
                         + std::string{environment} + "], which leaves "
                         + std::to_string(size_max - environment_prefix(environment).size())
                         + " characters for it; shorten one of the two");
    rename(name);
    return unit{};
  }
};

} // namespace

status place_in_environment(std::string_view environment, workflow& definition,
                            const own_template_test& has_template) {
  if (environment.empty())
    return unit{};
  const environment_renamer renamer{environment, has_template};
  renamer.rename_below(definition);
  return renamer.rename_within(definition.id, id_length_max);
}

void place_in_environment(std::string_view environment, job_template_definition& definition,
                          const own_template_test& has_template) {
  if (!environment.empty())
    environment_renamer{environment, has_template}.rename_in_template(definition);
}

void take_from_environment(std::string_view environment, workflow& definition) {
  if (environment.empty())
    return;
  const environment_renamer renamer{.environment = environment, .removes_prefix = true};
  renamer.rename_below(definition);
  renamer.rename(definition.id);
}

void take_from_environment(std::string_view environment, job_template_definition& definition) {
  const environment_renamer renamer{.environment = environment, .removes_prefix = true};
  if (!environment.empty())
    renamer.rename_in_template(definition);
}

status place_in_environment(std::string_view environment, connection& definition) {
  if (environment.empty())
    return unit{};
  const environment_renamer renamer{environment};
  for (auto& secret : definition.secrets)
    renamer.rename(secret);
  auto renamed = renamer.rename_within(definition.name, secret_name_max);
  return renamed ? renamer.rename_secrets_in_text(definition.options) : renamed;
}

status place_in_environment(std::string_view environment, source& definition) {
  if (environment.empty())
    return unit{};
  // Two connections can lead to one queue, and nothing in their settings has to show it.
  if (definition.type == "sqs")
    return bad_request("the SQS source [" + definition.signal
                       + "] cannot run in an environment, because it could delete production's "
                         "messages; send its signal with tutti signal send --env");
  const environment_renamer renamer{environment};
  renamer.rename(definition.connection);
  auto renamed = renamer.rename_within(definition.signal, name_length_max);
  return renamed && definition.type == webhook_source_type
           ? renamer.rename_secrets_in_text(definition.settings)
           : renamed;
}

} // namespace tutti::model
