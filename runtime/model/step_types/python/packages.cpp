#include "runtime/model/step_types/python/packages.hpp"

#include "runtime/base/text.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace tutti::model::step_types::python {

namespace {

constexpr std::size_t packages_max = 500;
constexpr std::size_t package_chars_max = 200;

bool is_requirement_part(std::string_view text, std::string_view punctuation) {
  const auto is_alphanumeric = [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z');
  };
  return !text.empty() && is_alphanumeric(text.front()) && std::ranges::all_of(text, [&](char c) {
    return is_alphanumeric(c) || punctuation.find(c) != std::string_view::npos;
  });
}

bool is_pinned_package(std::string_view text) {
  const auto equals = text.find("==");
  if (equals == std::string_view::npos || text.size() > package_chars_max)
    return false;
  auto name = trimmed(text.substr(0, equals), " ");
  if (const auto open = name.find('['); open != std::string_view::npos && name.ends_with(']')) {
    if (!is_requirement_part(name.substr(open + 1, name.size() - open - 2), "-_., "))
      return false;
    name = name.substr(0, open);
  }
  return is_requirement_part(name, "-_.")
         && is_requirement_part(trimmed(text.substr(equals + 2), " "), "-_.+!");
}

} // namespace

status check_packages(const std::vector<std::string>& packages) {
  if (packages.size() > packages_max)
    return bad_request(fmt::format("python.packages has more than {} packages", packages_max));
  for (const auto& package : packages)
    if (!is_pinned_package(package))
      return bad_request(fmt::format(
        "python.packages has \"{:.200}\"; write a name and an exact version, such as polars==1.9.0",
        package));
  return unit{};
}

} // namespace tutti::model::step_types::python
