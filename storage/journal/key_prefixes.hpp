#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::storage {

/// A set of tables, given by what their keys start with. No prefix is empty.
using key_prefixes = std::vector<std::string>;

inline bool has_prefix(std::string_view key, const key_prefixes& prefixes) {
  // The first byte rules out nearly all tables without a call.
  return !key.empty() && std::ranges::any_of(prefixes, [key](const std::string& prefix) {
    return prefix[0] == key[0] && key.starts_with(prefix);
  });
}

} // namespace tutti::storage
