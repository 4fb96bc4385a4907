#include "runtime/model/step_types/setting_protocol.hpp"

#include <algorithm>

namespace tutti::model::step_types {

namespace {

/// Maps of all kinds become a `value_map`, in which an expression is null.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
value with_plain_maps(const value& literal) {
  value_map out;
  if (const auto* entries = literal.as<param_map>()) {
    for (const auto& [name, entry] : *entries)
      out.append(name, entry.literal ? with_plain_maps(*entry.literal) : value{});
  } else if (const auto* strings = literal.as<string_map>()) {
    for (const auto& [name, text] : *strings)
      out.append(name, value{text});
  } else {
    return literal;
  }
  return value{std::move(out)};
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the descriptor
std::uint64_t protocol_of_entries(const param_spec& map, const value_map& entries) {
  std::uint64_t protocol = 1;
  for (const auto& spec : map.entries) {
    const auto* entry = entries.find(spec.name);
    if (entry == nullptr)
      continue;
    const auto* inner = entry->as<value_map>();
    protocol = std::max(
      {protocol, spec.min_protocol, inner != nullptr ? protocol_of_entries(spec, *inner) : 1});
  }
  return protocol;
}

} // namespace

std::uint64_t protocol_of_settings(const descriptor& type, const value_map& settings) {
  if (!type.has_settings())
    return 1;
  return std::max(protocol_of_entries(*map_spec(type), settings),
                  type.protocol_of_values != nullptr ? type.protocol_of_values(settings) : 1);
}

std::uint64_t protocol_of_params(const descriptor& type, const param_map& params) {
  const auto* map = params.find(type.map);
  if (map == nullptr || !map->literal)
    return 1;
  const auto settings = with_plain_maps(*map->literal);
  const auto* entries = settings.as<value_map>();
  return entries != nullptr ? protocol_of_settings(type, *entries) : 1;
}

} // namespace tutti::model::step_types
