#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace tutti::ctl {

/// Which streams of a child process the user sees.
enum class child_output : std::uint8_t {
  none,
  errors,
  all
};

using child_variables = std::map<std::string, std::string>;

/// Runs a program and waits for it. `variables` replace those of this process, and an empty value
/// removes one. Fails with not_found if the program cannot start.
/// @returns the exit code; 128 and the signal if it was killed
result<int> run_child(std::vector<std::string> arguments, child_output shown,
                      const child_variables& variables = {});

/// The first 64 KiB of the standard output. Fails unless the exit code is 0.
result<std::string> output_of_child(std::vector<std::string> arguments);

} // namespace tutti::ctl
