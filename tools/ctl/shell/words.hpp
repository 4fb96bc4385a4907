#pragma once

#include "runtime/base/error.hpp"

namespace tutti::ctl {

/// Removes the first word from `line`, with the blanks around it. Knows no quotes.
std::string take_first_word(std::string_view& line);

/// Splits at blanks; quotes and backslashes work as in `sh`, and nothing is expanded.
result<std::vector<std::string>> split_shell_words(std::string_view line);

/// What follows `sql`: its options, and the rest of the line as one word.
std::vector<std::string> split_sql_line(std::string_view line);

} // namespace tutti::ctl
