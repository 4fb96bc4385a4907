#include "runtime/params/typed_reference.hpp"

#include "runtime/params/interpolate.hpp"

namespace tutti::params {

std::optional<std::string> sole_reference(std::string_view text) {
  const auto names = references_in(text);
  if (names.empty() || text.rfind('$') != 0)
    return std::nullopt;
  const auto is_whole = text.starts_with("${") ? text.find('}') == text.size() - 1
                                               : text.substr(1) == names.front();
  return is_whole ? std::optional{names.front()} : std::nullopt;
}

std::optional<std::string> typed_reference(const model::param& definition) {
  const auto* mark = definition.meta.find(keep_type_field);
  if (mark == nullptr || *mark != "true" || definition.expression || !definition.literal)
    return std::nullopt;
  const auto* text = definition.literal->as<std::string>();
  return text != nullptr ? sole_reference(*text) : std::nullopt;
}

} // namespace tutti::params
