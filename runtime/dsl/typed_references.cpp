#include "runtime/dsl/typed_references.hpp"

#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/params/typed_reference.hpp"

// NOLINTBEGIN(misc-no-recursion): as deep as the document
namespace tutti::dsl {

namespace {

model::param* param_of_untyped_key(const entry& item, model::param_map& all) {
  return all.find(item.key.text.substr(0, item.key.text.find_first_of(" (")));
}

/// Returns whether it has marked anything.
bool mark_typed_value(const node& written, model::param& value) {
  if (!value.literal)
    return false;
  if (const auto* text = value.literal->as<std::string>()) {
    if (!params::sole_reference(*text))
      return false;
    value.meta.set(std::string{params::keep_type_field}, "true");
    return true;
  }
  model::param_map entries;
  if (const auto* typed = value.literal->as<model::param_map>())
    entries = *typed;
  if (const auto* strings = value.literal->as<model::string_map>())
    for (const auto& [key, text] : *strings) {
      // Only a map of strings has references in its keys.
      if (key.find('$') != std::string::npos)
        return false;
      entries.append(key, model::make_param(model::value{text}));
    }
  auto has_marks = false;
  for (const auto& item : written.entries)
    if (auto* inner = param_of_untyped_key(item, entries))
      has_marks = mark_typed_value(item.value, *inner) || has_marks;
  if (has_marks) {
    value.type = model::param_type::map;
    value.literal = model::value{std::move(entries)};
  }
  return has_marks;
}

void mark_typed_setting(const model::step_types::param_spec& spec, const node& written,
                        model::param_map& settings) {
  const auto* item = written.find(spec.name);
  auto* setting = settings.find(spec.name);
  if (item == nullptr || setting == nullptr || !setting->literal)
    return;
  if (spec.type == model::param_type::map
      && (spec.name == "args" || spec.name == "params" || spec.name == "vars"))
    mark_typed_value(item->value, *setting);
  else if (auto* entries = std::get_if<model::param_map>(&setting->literal->v))
    for (const auto& inner : spec.entries)
      mark_typed_setting(inner, item->value, *entries);
}

} // namespace

void mark_typed_references(const node& written, model::step_type type, model::param_map& own) {
  // A template converts its arguments to the types that it declares.
  if (type == model::step_type::template_)
    return;
  if (const auto* declared = written.find("params"))
    for (const auto& item : declared->value.entries)
      if (auto* value = param_of_untyped_key(item, own);
          value != nullptr && item.value.kind == node_kind::scalar)
        mark_typed_value(item.value, *value);
  const auto* known = model::step_types::find(type);
  if (const auto* map = known != nullptr ? model::step_types::map_spec(*known) : nullptr)
    mark_typed_setting(*map, written, own);
}

} // namespace tutti::dsl

// NOLINTEND(misc-no-recursion)
