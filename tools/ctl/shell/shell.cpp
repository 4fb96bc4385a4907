#include "tools/ctl/shell/shell.hpp"

#include "actors/admin/shell/admin_socket.hpp"
#include "runtime/base/text.hpp"
#include "tools/ctl/shell/line_editor.hpp"
#include "tools/ctl/shell/session.hpp"
#include "tools/ctl/shell/words.hpp"

#include <termios.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <sstream>

// This directory is the client of `tutti admin shell`; the commands themselves run on the node
// (actors/admin/shell). This file chooses the connection and the source of the lines. It prefers
// the node's local socket unless a server was named, and reads from the line editor, `--execute` or
// standard input. A script stops at its first failure. Lines that may contain a secret stay out of
// the history.
namespace tutti::ctl {

namespace {

/// The socket to use in place of the server, if any.
std::optional<std::string> socket_for(const invocation& call) {
  const auto in = [](const std::filesystem::path& folder) {
    return (folder / shell::admin_socket_name).string();
  };
  if (call.given.has("data"))
    return in(call.given.text("data"));
  auto usual = in(call.around.variables("TUTTI_DATA").value_or("/var/lib/tutti"));
  if (call.server_named || ::access(usual.c_str(), W_OK) != 0)
    return std::nullopt;
  return usual;
}

/// The path of the history file, whose directory is created. Empty if there is no home directory.
std::string prepare_history_file(const surroundings& around) {
  std::filesystem::path folder = around.variables("XDG_STATE_HOME").value_or("");
  if (!folder.is_absolute())
    folder = std::filesystem::path{around.variables("HOME").value_or("")} / ".local/state";
  if (!folder.is_absolute())
    return {};
  std::error_code ignored;
  std::filesystem::create_directories(folder / "tutti", ignored);
  return folder / "tutti" / "shell_history";
}

bool belongs_in_history(std::string_view line) {
  if (line.find("--token") != std::string_view::npos)
    return false;
  auto first = lower(take_first_word(line));
  if (first == "tutti")
    first = lower(take_first_word(line));
  return !first.empty() && first != "secret" && first != "login";
}

/// Appends lines to `command` until it is whole; Ctrl-C drops them all. False at the end of the
/// input.
bool read_command(line_editor& editor, const std::string& prompt, std::string& command) {
  auto line = editor.read(prompt);
  const auto is_private = line && line->starts_with(' ');
  while (line && !add_line(command, *line))
    line = editor.read("...> ");
  if (editor.cancelled())
    command.clear();
  if (line && !is_private && belongs_in_history(command))
    editor.remember(command);
  return line.has_value();
}

/// The interactive session, with the line editor.
exit_code converse(const invocation& call, attachment& to) {
  termios modes{};
  ::tcgetattr(STDIN_FILENO, &modes);
  std::string command;
  line_editor editor{prepare_history_file(call.around), [&](const auto& before, const auto& word) {
                       return to.complete(command + before, word);
                     }};
  shell_session session{call, to, [&](const std::string& prompt) {
                          return editor.read(prompt).value_or("");
                        }};
  auto& interrupts = call.around.interrupts;
  interrupts.set([modes] { ::tcsetattr(STDIN_FILENO, TCSANOW, &modes); });
  interrupts.divert([&] { session.interrupt(); });
  call.err() << "Tutti " << one_line(text_of(to.catalog, "version")) << ", up "
             << duration_text(number_of(to.catalog, "uptime_ms"))
             << ". 'help' lists the commands.\n";
  while (!session.ended() && read_command(editor, to.name() + "> ", command))
    if (session.run(std::exchange(command, {})) == exit_code::interrupted)
      call.err() << "\n";
  interrupts.divert({});
  interrupts.clear();
  return exit_code::ok;
}

/// A line ends with LF, CRLF or CR. `rest` holds what was read beyond it.
bool read_script_line(std::istringstream& rest, std::string& line) {
  if (std::getline(rest, line, '\r'))
    return true;
  if (!std::getline(std::cin, line))
    return false;
  rest = std::istringstream{line};
  std::getline(rest, line, '\r');
  return true;
}

exit_code run_input(const invocation& call, shell_session& session) {
  std::string command;
  std::istringstream rest;
  std::size_t number = 0;
  for (std::string line; !session.ended() && read_script_line(rest, line);) {
    ++number;
    if (!add_line(command, line))
      continue;
    if (const auto code = session.run(std::exchange(command, {})); code != exit_code::ok) {
      call.err() << "tutti admin shell: stopped at line " << number << "\n";
      return code;
    }
  }
  return command.empty() ? exit_code::ok
                         : report_usage(call.err(), "shell", "the input ends with a backslash");
}

/// Runs the commands of `--execute`, or else of standard input. `attended` says that standard input
/// is a terminal, so that the user can confirm actions.
exit_code run_script(const invocation& call, attachment& to, bool attended) {
  const shell_session::asker ask = [&](const std::string& prompt) {
    call.err() << prompt;
    std::string reply;
    std::getline(std::cin, reply);
    return reply;
  };
  shell_session session{call, to, attended ? ask : nullptr};
  if (!call.given.has("execute"))
    return run_input(call, session);
  for (const auto& line : call.given.all("execute"))
    if (const auto code = session.run(line); code != exit_code::ok || session.ended())
      return code;
  return exit_code::ok;
}

} // namespace

exit_code run_admin_shell(const invocation& original) {
  if (original.given.has("data") && (original.given.has("server") || original.given.has("context")))
    return report_usage(original.err(), "shell",
                        "--data cannot be combined with --server or --context");
  auto call = original;
  if (const auto socket = socket_for(call)) {
    call.server = "unix:" + *socket;
    call.server_named = true;
    call.context_name.clear();
    call.login = {};
  }
  attachment to{call.link()};
  if (const auto ok = to.attach(call.given.words.empty() ? "" : call.given.words[0]); !ok)
    return report(call, ok.error());
  const auto attended = ::isatty(STDIN_FILENO) == 1;
  return attended && !call.given.has("execute") ? converse(call, to)
                                                : run_script(call, to, attended);
}

} // namespace tutti::ctl
