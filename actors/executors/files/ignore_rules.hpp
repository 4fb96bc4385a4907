#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::files {

/// Patterns in the syntax of `.gitignore`. Later rules take precedence.
class ignore_rules {
public:
  /// Adds the lines of a file in `directory`, which is empty or ends with a slash.
  void add(std::string_view text, const std::string& directory);

  /// True if the path is ignored, false if a `!` rule includes it, nothing if no rule matches.
  std::optional<bool> ignores(std::string_view path, bool is_directory) const;

  /// Whether the last rule that matches is a `!` rule without a wildcard in its last component.
  bool includes_by_name(std::string_view path, bool is_directory) const;

private:
  struct rule {
    std::string directory;
    std::string pattern;
    bool negated = false;
    bool only_directories = false;
  };

  const rule* last_match(std::string_view path, bool is_directory) const;

  std::vector<rule> rules_;
};

} // namespace tutti::files
