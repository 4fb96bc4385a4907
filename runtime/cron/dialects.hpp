#pragma once

#include <string>
#include <string_view>

namespace tutti::cron {

/// Rewrites forms that other crons accept and `parse` does not: `@midnight`, `@annually`, and five
/// fields with `L`, `W`, `#` or `?` in a day field, which become a Quartz expression. Any other
/// text is returned unchanged.
std::string with_common_forms(std::string_view text);

struct respelled_expression {
  std::string text;
  /// A step such as `*/90` minutes, which looks like an interval and is none.
  bool has_misleading_step = false;
};

/// Rewrites spellings that crontabs accept and `parse` does not: long names such as `Monday`,
/// ranges that start on `SUN`, steps as large as their field, and `@` forms in any letter case.
respelled_expression with_crontab_spellings(std::string_view text);

} // namespace tutti::cron
