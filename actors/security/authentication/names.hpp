#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <string_view>

namespace tutti::auth {

/// How the tokens of `tutti token` and of sessions begin.
inline constexpr std::string_view token_prefix = "tutti_";

/// Refuses what is empty, very long, has control characters, or blanks at an end.
status check_name(std::string_view what, std::string_view name);

/// The secret in a small file, without byte order mark and line end.
result<std::string> read_secret_file(const std::string& path);

} // namespace tutti::auth
