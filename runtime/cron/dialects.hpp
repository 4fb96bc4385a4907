#pragma once

#include <string>
#include <string_view>

namespace tutti::cron {

/// Rewrites forms that other crons accept and `parse` does not: `@midnight`, `@annually`, and five
/// fields with `L`, `W`, `#` or `?` in a day field, which become a Quartz expression. Any other
/// text is returned unchanged.
std::string with_common_forms(std::string_view text);

} // namespace tutti::cron
