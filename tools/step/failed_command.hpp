#pragma once

#include <string>
#include <string_view>

namespace tutti::step {

struct failed_command {
  /// The job's last error line, with the place, the command and the remedy if its shell names them.
  std::string message{};
  /// What the job itself has printed up to its failure.
  std::string output{};
};

/// Reads the end of a failed job's standard error. When a command fails, the default shell
/// (runtime/engine/rules/job/strict_shell.cpp) prints `tutti: exit code N in PLACE: COMMAND`.
/// `script_path` means nothing to the script's author, and is removed from the shell's messages.
/// @pre secrets are masked
failed_command read_failed_command(std::string_view error_log, int exit_code,
                                   const std::string& script_path);

} // namespace tutti::step
