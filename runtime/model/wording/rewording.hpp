#pragma once

#include <span>
#include <string>
#include <string_view>

namespace tutti::model {

/// A pattern matches a whole message, so it never applies inside a value that the message quotes.
///
/// | Wildcard | Matches                                                                        |
/// | `#`      | A name or a number                                                             |
/// | `^`      | The name of a Java exception                                                   |
/// | `~`      | The server's own words: they end outside of brackets, and open no quotation    |
/// | `?`      | Any text, up to the first occurrence of what follows it                        |
/// | `*`      | Any text, up to the last occurrence of what follows it                         |
///
/// Two wildcards must not be adjacent. In `replacement`, `$1` is the first match as it is, and `%1`
/// is that match reworded in turn.
struct rewording {
  std::string_view pattern;
  std::string_view replacement;
};

/// Applies the first rule that matches. Without one, the message is returned unchanged.
std::string reword(std::string_view message, std::span<const rewording> rules);

} // namespace tutti::model
