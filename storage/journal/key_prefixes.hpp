#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::storage {

/// A set of tables, given by what their keys start with.
using key_prefixes = std::vector<std::string>;

inline bool has_prefix(std::string_view key, const key_prefixes& prefixes) {
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [key](const std::string& prefix) { return key.starts_with(prefix); });
}

} // namespace tutti::storage
