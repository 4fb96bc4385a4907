#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace tutti::dsl::strict {

enum class quoting : std::uint8_t {
  none,
  double_quotes,
  single_quotes,
  here_document,
  quoted_here_document,
  escaped, ///< after a backslash, or in `$'...'`
  comment,
};

/// How a POSIX shell reads each byte of a script.
std::vector<quoting> quoting_of(std::string_view script);

} // namespace tutti::dsl::strict
