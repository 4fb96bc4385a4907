#include "tools/step/failed_command.hpp"

#include "actors/executors/process/last_line.hpp"
#include "runtime/base/log_line.hpp"

#include <algorithm>

namespace tutti::step {

namespace {

std::string last_line_of(std::string_view log) {
  worker::last_line end;
  end.feed(log);
  return end.text();
}

/// Adds the remedy to a shell's message such as `/run/script: line 3: name: unbound variable`.
std::string with_variable_remedy(std::string line) {
  const auto end = line.rfind(": ");
  if (!line.ends_with(": unbound variable") && !line.ends_with(": parameter not set"))
    return line;
  const auto start = line.find_last_of(" $", end) + 1;
  const auto name = line.substr(start, end - start);
  // The path of the step's own script means nothing to its author.
  constexpr std::string_view script = "/script: ";
  if (const auto at = line.find(std::string{script} + "line "); at != std::string::npos)
    line.erase(0, at + script.size());
  return line + "; set it, or write ${" + name
         + ":-} if it is optional, or \"set +u\" before a sourced file that reads it";
}

/// Shortens the command, and keeps the remedy after it.
std::string printable_note(std::string_view note) {
  constexpr std::size_t command_characters_max = 120;
  const auto remedy = std::min(note.rfind("; to ignore"), note.size());
  return printable_line(note.substr(0, remedy), command_characters_max)
         + printable_line(note.substr(remedy), command_characters_max);
}

} // namespace

failed_command read_failed_command(std::string_view error_log, int exit_code) {
  const auto prefix = "tutti: exit code " + std::to_string(exit_code) + " in ";
  auto start = error_log.rfind(prefix);
  if (start == std::string_view::npos)
    return {.message = with_variable_remedy(last_line_of(error_log)), .output = error_log};
  // Each subshell around the command adds a line. The first is the most precise.
  while (start > 0) {
    const auto earlier = error_log.rfind(prefix, start - 1);
    if (earlier == std::string_view::npos || error_log.find('\n', earlier) + 1 != start)
      break;
    start = earlier;
  }
  const auto rest = error_log.substr(start + prefix.size());
  const auto note = printable_note(rest.substr(0, rest.find('\n')));
  const auto output = error_log.substr(0, start);
  const auto cause = with_variable_remedy(last_line_of(output));
  return {.message = cause.empty() ? note : cause + " (" + note + ")", .output = output};
}

} // namespace tutti::step
