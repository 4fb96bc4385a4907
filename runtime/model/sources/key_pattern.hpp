#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tutti::model {

/// A pattern for file paths and object keys, such as `in/{day}/*.csv`. The Python package has the
/// same rules in `_data/sources/pattern.py`.
class key_pattern {
public:
  using captures = std::vector<std::pair<std::string, std::string>>;

  static result<key_pattern> parse(std::string_view text);

  /// The value of each placeholder. Earlier wildcards take as much as they can.
  std::optional<captures> match(std::string_view key) const;

private:
  enum class part_kind : std::uint8_t {
    literal,
    placeholder, ///< `{name}`: at least one character, and no slash; or `{name:%d%m%Y}`
    star,        ///< `*`: no slash
    anything,    ///< `**`
    directories, ///< `**/`: any number of directories, also none
  };

  struct part {
    part_kind kind = part_kind::literal;
    std::string text{}; ///< of a literal, or between the braces of a placeholder
  };

  /// The largest end of a match of `one` from `start` for which `is_end` is true.
  static std::optional<std::size_t> longest_match(const part& one, std::string_view key,
                                                  std::size_t start,
                                                  const std::vector<bool>& is_end);

  status add_placeholder(std::string_view text);

  std::vector<part> parts_;
};

} // namespace tutti::model
