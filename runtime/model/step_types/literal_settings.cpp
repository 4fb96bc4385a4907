#include "runtime/model/step_types/literal_settings.hpp"

namespace tutti::model::step_types {

namespace {

value known_or_null(const value& literal) {
  const auto* text = literal.as<std::string>();
  return text && text->find('$') != std::string::npos ? value{} : literal;
}

} // namespace

std::optional<value_map> literal_settings(const step& definition, std::string_view map) {
  const auto* found = definition.params ? definition.params->find(map) : nullptr;
  if (!found || !found->literal)
    return std::nullopt;
  value_map out;
  if (const auto* entries = found->literal->as<param_map>()) {
    for (const auto& [name, entry] : *entries)
      out.append(name, entry.literal ? known_or_null(*entry.literal) : value{});
  } else if (const auto* strings = found->literal->as<string_map>()) {
    for (const auto& [name, text] : *strings)
      out.append(name, known_or_null(value{text}));
  } else {
    return std::nullopt;
  }
  return out;
}

} // namespace tutti::model::step_types
