#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

/// What one line of a program's output says about a failure. Excerpts and log searches share it.
namespace tutti {

/// In ascending order of evidence.
enum class line_kind : std::uint8_t {
  noise,     ///< blank, a stack frame, quoted source, or a log level below error
  advice,    ///< `Try --help`
  plain,     ///< anything else
  summary,   ///< reports a failure without its cause: `make: *** [all] Error 1`
  symptom,   ///< is worded like a complaint: `cp: cannot stat`
  error,     ///< is labelled as an error: `fatal: bad revision`
  exception, ///< starts with the name of one: `KeyError: 'id'`
};

struct line_class {
  line_kind kind = line_kind::plain;
  std::size_t position = 0; ///< of the word that decided
  /// It has a word such as `empty` or `only`, which means a failure only in the last line.
  bool is_negative = false;
};

/// Takes linear time. The line may have color codes.
line_class classify_line(std::string_view line);

/// The position at which the line reports a failure, or `npos`.
std::size_t find_error(std::string_view line);

/// Removes the codes that set a color or erase the rest of a line.
std::string without_color_codes(std::string_view text);

/// Valid UTF-8 without control characters. A longer line is cut, and ends with `...`.
std::string printable_line(std::string_view line, std::size_t characters_max);

} // namespace tutti
