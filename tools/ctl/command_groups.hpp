#pragma once

#include "tools/ctl/command.hpp"

#include <span>

/// Where each command appears in the help.
namespace tutti::ctl {

/// Names of commands, separated by spaces.
struct command_list {
  std::string_view title;
  std::string_view names;

  std::vector<const command*> commands() const;
};

/// The sections of `tutti help`.
std::span<const command_list> help_sections();

/// The commands that the page of `group` lists. They work with or without `group` before them.
std::vector<const command*> related_commands(std::string_view group);

} // namespace tutti::ctl
