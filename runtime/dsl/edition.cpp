#include "runtime/dsl/edition.hpp"

#include "runtime/dsl/scalar.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/step_types/descriptor.hpp"

namespace tutti::dsl {

namespace {

void default_to_bundle_copy(model::param& python) {
  if (!python.literal)
    return;
  model::param_map settings;
  if (const auto* entries = python.literal->as<model::param_map>())
    settings = *entries;
  else if (const auto* strings = python.literal->as<model::string_map>())
    for (const auto& [name, text] : *strings)
      settings.set(name, model::make_param(model::value{text}));
  if (settings.empty() || settings.contains("copy_bundle"))
    return;
  settings.set("copy_bundle", model::make_param(model::value{true}));
  auto completed = model::make_param(model::value{std::move(settings)});
  python.type = completed.type;
  python.literal = std::move(completed.literal);
}

} // namespace

std::optional<edition> read_edition(const entry& item, const path& where, report& out) {
  for (std::size_t index = 0; index < editions.size(); ++index)
    if (item.value.text == std::to_string(index + 1) && !item.value.literal_text)
      return editions.at(index);
  member_reader{item, where, out}.wrong("the edition 1 or 2; a later one needs a newer release");
  return std::nullopt;
}

std::optional<edition> declared_edition(std::string_view yaml) {
  report ignored;
  const auto root = load_tree(yaml, ignored);
  if (!root)
    return std::nullopt;
  const auto* project = root->find("project");
  const auto* number = project != nullptr ? project->value.find("edition") : root->find("tutti");
  return number != nullptr ? read_edition(*number, path{""}, ignored) : std::nullopt;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void apply_edition(const edition& defaults, std::vector<model::step>& steps) {
  for (auto& step : steps) {
    if (step.steps)
      apply_edition(defaults, *step.steps);
    if (defaults.checks_templates && step.sub_type && model::step_types::runs_job(step.type))
      step.strict_template = true;
    if (defaults.copies_bundle && to_string(step.type) == "Python" && step.params
        && step.params->contains("bundle"))
      if (auto* python = step.params->find("python"))
        default_to_bundle_copy(*python);
  }
}

} // namespace tutti::dsl
