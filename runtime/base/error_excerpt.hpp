#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace tutti {

/// Only the end of each stream is read. The stack traces of a JVM need this much.
inline constexpr std::size_t excerpt_input_bytes_max = 65'536;
inline constexpr std::size_t excerpt_characters_max = 400;

/// The error in the output of a program that has failed, as one printable line; empty if there is
/// none. If the program's last statement is another one, it follows after ` | `, because the
/// program may have tolerated the error.
/// @pre secrets are masked
std::string error_excerpt(std::string_view out, std::string_view err);

/// `EXCERPT (MESSAGE)`, or the message alone if it contains the excerpt.
std::string failure_headline(const std::string& message, const std::string& excerpt);

} // namespace tutti
