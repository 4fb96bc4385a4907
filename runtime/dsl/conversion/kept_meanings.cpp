#include "runtime/dsl/conversion/kept_meanings.hpp"

#include "runtime/dsl/conversion/source_editor.hpp"
#include "runtime/dsl/scalar.hpp"
#include "runtime/dsl/strict/owners.hpp"
#include "runtime/model/enum_text.hpp"
#include "runtime/model/names/worker_type.hpp"
#include "runtime/params/typed_reference.hpp"

#include <algorithm>

// NOLINTBEGIN(misc-no-recursion): the depth of a document is limited
namespace tutti::dsl::conversion {

namespace {

/// Turns `n: $n` into `n<string>: $n`, also in the maps below it.
void declare_string_references(const entry& item, source_editor& editor) {
  for (const auto& inner : item.value.entries)
    declare_string_references(inner, editor);
  auto key = item.key.text;
  if (item.value.kind != node_kind::scalar || !params::sole_reference(item.value.text)
      || key.find_first_of("!<\"\\") != std::string::npos)
    return;
  key.insert(std::min(key.find_first_of(" ("), key.size()), "<string>");
  editor.rename_key(item, item.key.literal_text ? '"' + key + '"' : key);
}

/// The same for the settings that pass params on, as in typed_references.cpp.
void declare_string_arguments(const model::step_types::param_spec& spec, const node& owner,
                              source_editor& editor) {
  const auto* setting = owner.find(spec.name);
  if (setting == nullptr)
    return;
  if (spec.type == model::param_type::map
      && (spec.name == "args" || spec.name == "params" || spec.name == "vars"))
    for (const auto& argument : setting->value.entries)
      declare_string_references(argument, editor);
  else
    for (const auto& inner : spec.entries)
      declare_string_arguments(inner, setting->value, editor);
}

/// Writes `no` as `false` and `010` as `8`, because the strict format reads them as strings.
void spell_out_scalars(const node& value, source_editor& editor) {
  for (const auto& item : value.items)
    spell_out_scalars(item, editor);
  for (const auto& item : value.entries)
    spell_out_scalars(item.value, editor);
  if (value.kind != node_kind::scalar)
    return;
  const auto kind = resolve(value).kind;
  if ((kind == scalar_kind::boolean || kind == scalar_kind::integer)
      && !model::equal_any_case(plain_text(value), value.text))
    editor.rename_key({.key = value, .value = {}}, plain_text(value));
}

/// In Maestro's format, an unknown type is that of a worker, and `type_version` does not select the
/// version of a template in Maestro's form.
void spell_out_type(const node& job, const template_lookup& find_template, bool may_fix_version,
                    source_editor& editor) {
  const auto* type = job.find("type");
  if (type == nullptr)
    return;
  const auto& name = type->value.text;
  const auto* version = job.find("type_version");
  const auto found = find_template ? find_template(name, version ? version->value.text : "default")
                                   : std::nullopt;
  if (!found && !version && !model::parse_step_type(name) && model::reads_as_worker_type(name))
    editor.rename_key(*type, "type: worker" + editor.separator_before(*type, job) + "sub_type");
  else if (found && found != model::step_type::template_ && version && may_fix_version
           && job.find("sub_type_version") == nullptr)
    editor.rename_key(*version, "sub_type_version: default" + editor.separator_before(*version, job)
                                  + "type_version");
}

} // namespace

std::string with_maestros_meanings(const std::string& yaml, const template_lookup& find_template) {
  report ignored;
  auto document = load_tree(yaml, ignored);
  auto* workflow = document ? strict::child_of(&*document, "workflow") : nullptr;
  if (workflow == nullptr)
    return yaml;
  source_editor editor{yaml};
  // This param selects the version of each step that names none.
  const auto may_fix_version = yaml.find("job_template_version") == std::string::npos;
  const auto visit = [&](const strict::param_owner& owner) {
    for (const auto* key : {"params", "loop_params"})
      if (const auto* values = owner.map.find(key))
        spell_out_scalars(values->value, editor);
    if (!owner.kind)
      return;
    if (const auto* declared = owner.map.find("params"))
      for (const auto& param : declared->value.entries)
        if (param.value.kind == node_kind::scalar)
          declare_string_references(param, editor);
    if (const auto* map = owner.type ? model::step_types::map_spec(*owner.type) : nullptr)
      declare_string_arguments(*map, owner.map, editor);
    if (owner.kind == model::step_kind::step)
      spell_out_type(owner.map, find_template, may_fix_version, editor);
  };
  const reading in{.out = ignored, .find_template = find_template, .strict = true};
  strict::for_each_owner(*workflow, in, {.visit = visit});
  return editor.result().value_or(yaml);
}

} // namespace tutti::dsl::conversion

// NOLINTEND(misc-no-recursion)
