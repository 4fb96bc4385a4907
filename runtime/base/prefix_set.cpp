#include "runtime/base/prefix_set.hpp"

#include <algorithm>

namespace tutti {

prefix_set::prefix_set(std::vector<std::string> prefixes) {
  std::ranges::sort(prefixes);
  std::vector<std::string> kept;
  for (auto& prefix : prefixes)
    if (kept.empty() || !prefix.starts_with(kept.back()))
      kept.push_back(std::move(prefix));
  prefixes_ = std::make_shared<const std::vector<std::string>>(std::move(kept));
}

const prefix_set& prefix_set::all() {
  static const prefix_set everything{{std::string{}}};
  return everything;
}

bool prefix_set::contains(std::string_view key) const {
  const auto next = std::ranges::upper_bound(prefixes(), key, std::less<>{});
  return next != prefixes().begin() && key.starts_with(*std::prev(next));
}

std::optional<std::string> prefix_set::lower_bound(std::string_view key) const {
  if (contains(key))
    return std::string{key};
  const auto next = std::ranges::upper_bound(prefixes(), key, std::less<>{});
  return next == prefixes().end() ? std::nullopt : std::optional{*next};
}

prefix_set prefix_set::within(const std::string& prefix) const {
  if (contains(prefix))
    return prefix_set{{prefix}};
  auto kept = prefixes();
  std::erase_if(kept, [&](const auto& own) { return !own.starts_with(prefix); });
  return prefix_set{std::move(kept)};
}

} // namespace tutti
