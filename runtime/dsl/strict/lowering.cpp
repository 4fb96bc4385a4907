#include "runtime/dsl/strict/lowering.hpp"

#include "runtime/dsl/job_type.hpp"
#include "runtime/dsl/json_members.hpp"
#include "runtime/dsl/mentions.hpp"
#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/short_forms.hpp"
#include "runtime/dsl/strict/effects.hpp"
#include "runtime/dsl/strict/local_variables.hpp"
#include "runtime/dsl/strict/scalars.hpp"
#include "runtime/dsl/strict/scripts.hpp"
#include "runtime/dsl/strict/structure.hpp"
#include "runtime/model/blob.hpp"

#include <algorithm>
#include <span>

// The entry point of the strict format. A strict document is checked and then *lowered*: rewritten
// into a tree that the readers of Maestro's format understand, so that both formats produce the
// same stored definition.
//
// First the structure is checked against the schema. Then each owner of params (the workflow, a job
// or a hook) is visited from the outside in, to collect the names in scope, reject settings that
// would have no effect, and escape its code so that nothing is interpolated into it.
namespace tutti::dsl::strict {

namespace {

/// Rejects a setting that the job's type does not have, and a param with the name of a setting,
/// because params and settings share one map in the stored definition.
void check_settings(const param_owner& owner, report& out) {
  const auto own = settings_of(owner.kind, owner.type);
  const auto all = all_settings(owner.kind);
  // A misspelled built-in type is a type for workers.
  const auto* type = owner.map.find("type");
  auto advice = type != nullptr && !model::parse_step_type(type->value.text)
                  ? hint_for(type->value.text, job_type_words())
                  : std::string{};
  if (advice.empty())
    advice = R"(; parameters belong under "params")";
  for (const auto& item : owner.map.entries)
    if (const auto name = name_in_key(item.key.text);
        find_setting(all, name) != nullptr && find_setting(own, name) == nullptr)
      out.add(item.key.at, path{owner.where, item.key.text},
              "a " + std::string{owner.type->name} + " job has no setting " + quoted(name)
                + (name == "env" && owner.map.find("kubernetes") != nullptr
                     ? R"(; write it under "kubernetes")"
                     : advice));
  const auto* params = owner.map.find("params");
  if (params == nullptr)
    return;
  // A type that only a server knows is one for workers, unless it is a job template.
  const auto reserved = settings_of(owner.kind.value_or(model::step_kind::foreach),
                                    owner.type != nullptr
                                      ? owner.type
                                      : model::step_types::find(model::step_type::worker));
  const path params_path{owner.where, "params"};
  for (const auto& item : params->value.entries)
    if (const auto name = name_in_key(item.key.text); find_setting(reserved, name) != nullptr)
      out.add(item.key.at, path{params_path, item.key.text},
              quoted(name) + " is a setting here, so a parameter cannot have this name; rename "
                + R"(it, or write it beside "params")");
}

/// Rejects a `bundle` that is still a directory. The CLI replaces it before it sends the document.
void check_client_settings(const param_owner& owner, report& out) {
  const auto* bundle = owner.map.find(model::bundle_param);
  if (bundle != nullptr && (!owner.kind || !bundle->value.text.starts_with(model::bundle_prefix)))
    out.add(bundle->at(), path{owner.where, model::bundle_param},
            "the server cannot pack a directory; push this workflow with tutti push");
}

/// Triggers can set params that the workflow does not declare.
void declare_trigger_params(param_owner& workflow) {
  if (const auto* schedule = workflow.map.find("schedule"))
    for (const auto& trigger : one_or_many(schedule->value))
      workflow.declare_all(trigger.find("params"));
  if (const auto* start_on = workflow.map.find("start_on"))
    for (const auto name : mentioned_names(start_on->value))
      workflow.params.emplace(name, &start_on->value);
}

/// Code can read a setting such as `priority`, because it is stored as a param.
void declare_settings(const node* map, const setting_list& settings, param_owner& owner) {
  for (const auto& item : map == nullptr ? std::span<const entry>{} : std::span{map->entries})
    if (const auto* setting = find_setting(settings, name_in_key(item.key.text));
        setting != nullptr && accepts_expression(*setting) && setting->name != "env")
      owner.params.emplace(setting->name, &item.value);
}

void declare_params(param_owner& owner) {
  // Move `params` to the front: some step types evaluate params in order, and their settings must
  // see all of them.
  auto& entries = owner.map.entries;
  std::ranges::stable_partition(entries, [](const entry& x) { return x.key.text == "params"; });
  for (const auto* key : {"loop_params", "loop_rows", "ranges", "params"})
    owner.declare_all(owner.map.find(key));
  declare_settings(&owner.map, settings_of(owner.kind, owner.type), owner);
  if (const auto* defaults = child_of(&owner.map, "defaults"))
    declare_settings(defaults, all_settings(model::step_kind::step), owner);
  if (!owner.kind)
    declare_trigger_params(owner);
}

} // namespace

void lower_document(node& document, reading& in) {
  const auto& version = *document.find(version_key);
  if ((version.value.text != "1" && version.value.text != "2") || version.value.literal_text) {
    member_reader{version, path{version_key}, in.out}.wrong(
      "the number 2; a later format needs a newer release");
    return;
  }
  check_structure(document, {}, path{""}, in.out);
  auto* workflow = child_of(&document, "workflow");
  if (workflow == nullptr && in.out.empty())
    in.out.add(version.key.at, R"(missing required key "workflow")");
  if (!in.out.empty())
    return;
  check_extra_info(document, in.out);
  keep_written_scalars(*workflow, in.out);
  separate_local_variables(*workflow);
  script_lowering scripts{*workflow, in};
  for_each_owner(*workflow, in,
                 {.visit = [&](param_owner& owner) { lower_owner(owner, scripts, in); }});
}

void lower_owner(param_owner& owner, script_lowering& scripts, reading& in) {
  check_settings(owner, in.out);
  check_client_settings(owner, in.out);
  declare_params(owner);
  check_effects(owner, in);
  if (owner.kind == model::step_kind::step)
    scripts.lower(owner);
}

void read_declared_params(const entry& item, const path& where, param_collector& params,
                          report& out) {
  const path here{where, item.key.text};
  for (const auto& param : item.value.entries) {
    if (!is_long_param(param)) {
      params.add(param, here);
      continue;
    }
    node single;
    single.kind = node_kind::map;
    single.at = param.key.at;
    single.entries.push_back(param);
    if (auto parsed = read_json_params(single, here, out))
      params.add_ready(*std::move(parsed), param, here);
  }
}

} // namespace tutti::dsl::strict
