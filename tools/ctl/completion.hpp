#pragma once

#include <string>

namespace tutti::ctl {

/// A bash script that completes commands, subcommands, options, files and workflow ids. It is
/// generated from `all_commands()`.
std::string bash_completion();

} // namespace tutti::ctl
