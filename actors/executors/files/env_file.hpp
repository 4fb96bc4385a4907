#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tutti::files {

using variable_list = std::vector<std::pair<std::string, std::string>>;

/// Reads a `.env` file with the rules of python-dotenv, and skips invalid lines as it does.
/// `${NAME}` is a variable of the `environment`, or else of an earlier line. A later entry of the
/// result replaces an earlier one of the same name. Fails if the file exceeds a limit.
result<variable_list> parse_env_file(std::string_view text, const variable_list& environment);

} // namespace tutti::files
