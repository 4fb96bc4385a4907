#pragma once

#include "tools/ctl/arguments.hpp"
#include "tools/ctl/exit_code.hpp"

#include <cstddef>
#include <string_view>
#include <vector>

namespace tutti::ctl {

struct invocation;

/// The positional arguments of a command.
struct argument_spec {
  /// As in the help: `ID [RUN]`. Shell completion reads the placeholders.
  std::string_view usage{};
  std::size_t min = 0;
  std::size_t max = 0;
};

/// A command or subcommand. Parsing, help, completion and the reference derive from it.
struct command {
  std::string_view name{};
  /// One line, in lower case and without a period.
  std::string_view summary{};
  argument_spec arguments{};
  /// Subcommands accept them too, unless the command has arguments of its own.
  std::vector<flag> flags{};
  /// Lines that are indented by two spaces.
  std::string_view help{};
  std::string_view examples{};
  /// Runs unless a subcommand is selected.
  exit_code (*run)(const invocation&) = nullptr;
  std::vector<command> subcommands{};
  /// Selected when the command line has no argument.
  std::string_view default_subcommand{};
};

/// One command for each file in `commands/`, sorted by name. CMake generates the definition.
const std::vector<command>& all_commands();

/// Null if no command has that name.
const command* find_command(const std::vector<command>& commands, std::string_view name);

/// Whether the arguments are `ID RUN`, perhaps with a step.
bool takes_run(const command& target);

/// Runs the call as the command `name`.
exit_code run_as(std::string_view name, const invocation& call);

/// The flags that every command accepts.
const std::vector<flag>& common_flags();

} // namespace tutti::ctl
