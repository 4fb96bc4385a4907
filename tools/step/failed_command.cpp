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

std::string without_script_path(std::string_view log, const std::string& script_path) {
  const auto start = script_path + ": line ";
  std::string out;
  for (auto at = log.find(start); at != std::string_view::npos; at = log.find(start)) {
    out.append(log.substr(0, at)).append("line ");
    log.remove_prefix(at + start.size());
  }
  return out.append(log);
}

/// Bash puts the line of the default shell's own `kill` or `wait` before their errors.
std::string without_wrapper_place(std::string log) {
  constexpr std::string_view place = "environment: line ";
  const auto start = log.rfind(place);
  if (start == std::string::npos || (start > 0 && log[start - 1] != '\n'))
    return log;
  if (const auto end = log.find(": ", start + place.size()); end != std::string::npos)
    log.erase(start, end + 2 - start);
  return log;
}

/// Adds the remedy to a shell's message such as `line 3: name: unbound variable`.
std::string with_variable_remedy(std::string line) {
  const auto end = line.rfind(": ");
  if (!line.ends_with(": unbound variable") && !line.ends_with(": parameter not set"))
    return line;
  const auto start = line.find_last_of(" $", end) + 1;
  const auto name = line.substr(start, end - start);
  return line + "; set it, or write ${" + name
         + ":-} if it is optional, or \"set +u\" before a sourced file that reads it";
}

/// Shortens the command. The advice to tolerate its failure stays only if it has printed no error,
/// or if its reader has stopped early.
std::string printable_note(std::string_view note, const std::string& cause) {
  constexpr std::size_t command_characters_max = 120;
  const auto remedy = std::min(note.rfind("; if that is no error"), note.size());
  const auto kind = classify_line(cause).kind;
  const auto is_silent = kind == line_kind::noise || kind == line_kind::plain
                         || cause.find("Broken pipe") != std::string::npos;
  return printable_line(note.substr(0, remedy), command_characters_max)
         + (is_silent ? printable_line(note.substr(remedy), command_characters_max) : "");
}

} // namespace

failed_command read_failed_command(std::string_view error_log, int exit_code,
                                   const std::string& script_path) {
  const auto log = script_path.ends_with("/script") ? without_script_path(error_log, script_path)
                                                    : std::string{error_log};
  error_log = log;
  const auto prefix = "tutti: exit code " + std::to_string(exit_code) + " in ";
  auto start = error_log.rfind(prefix);
  if (start == std::string_view::npos)
    return {.message = with_variable_remedy(last_line_of(error_log)), .output = log};
  // Each subshell around the command adds a line. The first is the most precise.
  while (start > 0) {
    const auto earlier = error_log.rfind(prefix, start - 1);
    if (earlier == std::string_view::npos || error_log.find('\n', earlier) + 1 != start)
      break;
    start = earlier;
  }
  const auto rest = error_log.substr(start + prefix.size());
  const auto output = without_wrapper_place(std::string{error_log.substr(0, start)});
  const auto cause = with_variable_remedy(last_line_of(output));
  const auto note = printable_note(rest.substr(0, rest.find('\n')), cause);
  return {.message = cause.empty() ? note : cause + " (" + note + ")", .output = output};
}

} // namespace tutti::step
