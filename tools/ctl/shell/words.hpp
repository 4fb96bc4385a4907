#pragma once

#include "runtime/base/error.hpp"

namespace tutti::ctl {

/// Removes the first word from `line`, with the blanks around it. Knows no quotes.
std::string take_first_word(std::string_view& line);

/// From the first line on that is neither empty nor a comment, without a byte order mark.
std::string_view without_leading_comments(std::string_view text);

/// Splits at blanks. Quotes, backslashes, `#` and a closing `;` work as in `sh`; nothing is
/// expanded.
result<std::vector<std::string>> split_shell_words(std::string_view line);

/// What follows `sql`: its options, and the rest of the line as one word.
std::vector<std::string> split_sql_line(std::string_view line);

/// Whether a line that begins with this word, in lower case, is a query without `sql` in front.
bool begins_query(std::string_view word);

/// Adds a line to a command. False if it ends in a backslash, so that another one must follow.
bool add_line(std::string& command, std::string_view line);

} // namespace tutti::ctl
