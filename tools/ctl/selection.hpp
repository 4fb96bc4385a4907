#pragma once

#include "tools/ctl/command.hpp"

#include <string>
#include <vector>

/// Finds the subcommand that a command line names, and parses the rest for it.
namespace tutti::ctl {

struct selection {
  /// Null selects the command itself.
  const command* subcommand = nullptr;
  /// Without the name of the subcommand.
  arguments given{};
};

/// `texts` follow the name of `top`. Flags may stand before the subcommand.
result<selection> select_command(const command& top, const std::vector<std::string>& texts);

/// The related command that `texts` start with, such as `cluster` after `admin`, or null.
const command* select_related(const command& top, const std::vector<std::string>& texts);

/// The end of a usage error for a subcommand whose name may have meant a workflow. May be empty.
std::string workflow_name_hint(const command& top, const selection& selected);

} // namespace tutti::ctl
