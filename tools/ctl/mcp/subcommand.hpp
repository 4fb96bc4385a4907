#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>
#include <vector>

namespace tutti::ctl::mcp {

struct subcommand_output {
  int exit_code = 0;
  /// The start of standard output.
  std::string out{};
  /// The end of standard error.
  std::string err{};
};

/// Runs `tutti WORDS -o json` with the server and user of `call`. It is a process of its own, so
/// that a user's Python file can neither use the protocol's streams nor run without a time limit.
result<subcommand_output> run_subcommand(const invocation& call, std::vector<std::string> words);

} // namespace tutti::ctl::mcp
