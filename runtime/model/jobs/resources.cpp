#include "runtime/model/jobs/resources.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace tutti::model {

resources& resources::operator+=(const resources& other) {
  for (const auto kind : resource_kinds)
    this->*kind += other.*kind;
  return *this;
}

resources& resources::operator-=(const resources& other) {
  for (const auto kind : resource_kinds)
    this->*kind -= other.*kind;
  return *this;
}

bool resources::fits_in(const resources& available) const {
  return std::ranges::all_of(resource_kinds,
                             [&](const auto kind) { return this->*kind <= available.*kind; });
}

std::string describe_resources(const resources& amounts, const resources& shown) {
  std::vector<std::string> parts;
  if (shown.cpu_millis != 0)
    parts.push_back(fmt::format("{} CPU{}", to_cpus(amounts.cpu_millis),
                                amounts.cpu_millis == millis_per_cpu ? "" : "s"));
  if (shown.memory_mb != 0)
    parts.push_back(fmt::format("{} MB of memory", amounts.memory_mb));
  if (shown.gpus != 0)
    parts.push_back(fmt::format("{} GPU{}", amounts.gpus, amounts.gpus == 1 ? "" : "s"));
  std::string text;
  for (const auto& part : parts) {
    if (!text.empty())
      text += &part == &parts.back() ? " and " : ", ";
    text += part;
  }
  return text;
}

} // namespace tutti::model
