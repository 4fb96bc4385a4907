#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace tutti {

/// Splits a program with its options, such as `bash -eo pipefail`, at whitespace. Quotes group
/// words as in a shell, and a backslash protects a space, a quote or a backslash. Nothing is
/// expanded. A quote that is never closed, as in `/home/o'neil/sh`, is an ordinary character.
std::vector<std::string> command_words(std::string_view line);

} // namespace tutti
