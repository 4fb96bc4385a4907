#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti {

/// The strings that start with one of some prefixes. A prefix that ends with a zero byte stands for
/// one name, as in the key of a row.
class prefix_set {
public:
  prefix_set() : prefix_set(std::vector<std::string>{}) {}

  explicit prefix_set(std::vector<std::string> prefixes);

  static const prefix_set& all();

  /// Sorted, and none starts with another.
  const std::vector<std::string>& prefixes() const { return *prefixes_; }

  bool is_all() const { return contains({}); }

  bool contains(std::string_view key) const;

  /// The lowest of its strings that is not below `key`.
  std::optional<std::string> lower_bound(std::string_view key) const;

  /// Those of its strings that start with `prefix`.
  prefix_set within(const std::string& prefix) const;

private:
  std::shared_ptr<const std::vector<std::string>> prefixes_; ///< so that a copy is cheap
};

} // namespace tutti
