#include "tools/ctl/importers/crontab_command.hpp"

#include "runtime/base/shell_word.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/hints/shell_errors.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <sstream>

namespace tutti::ctl {

namespace {

/// A step ends its processes when its shell exits, and cron does not.
constexpr std::string_view wait_for_background
  = R"sh(trap 'code=$?; [ -z "$!" ] || wait "$!" || code=$?; wait; exit $code' EXIT)sh";

/// Where a command has the operator `&`.
struct background_use {
  bool in_shell = false;
  bool in_child = false; ///< `(server &)` or `sh -c 'server &'`, which the shell cannot wait for
};

/// `&>` counts too: dash, the usual /bin/sh, reads it as `&` and `>`.
background_use find_background_use(std::string_view command) {
  background_use found;
  char quote = 0;
  int depth = 0;
  for (std::size_t at = 0; at < command.size(); ++at) {
    const auto c = command[at];
    const auto before = at == 0 ? ' ' : command[at - 1];
    if (c == '\\' && quote != '\'') {
      ++at;
    } else if (c == quote) {
      found.in_child = found.in_child || trimmed(command.substr(0, at)).ends_with(" &");
      quote = 0;
    } else if (quote != 0) {
      continue;
    } else if (c == '\'' || c == '"' || c == '`') {
      quote = c;
    } else if (c == '#' && (before == ' ' || before == '\t')) {
      break;
    } else if (c == '(' || c == ')') {
      depth += c == '(' ? 1 : -1;
    } else if (command.substr(at, 2) == "&&") {
      ++at;
    } else if (c == '&' && before != '>' && before != '<' && before != '|') {
      // In an arithmetic expansion, it is an operator on numbers.
      const auto is_arithmetic = depth >= 2 && command.rfind("$((", at) != std::string_view::npos;
      (depth > 0 ? found.in_child : found.in_shell) |= !is_arithmetic;
    }
  }
  return found;
}

/// Without directories, and without the operators around them.
std::vector<std::string> crontab_words(std::string command) {
  std::ranges::replace_if(
    command, [](char c) { return std::string_view{";&|()"}.find(c) != std::string_view::npos; },
    ' ');
  std::vector<std::string> words;
  std::istringstream stream{command};
  for (std::string word; stream >> word;)
    words.push_back(word.substr(word.rfind('/') + 1));
  return words;
}

bool is_one_of_words(const std::string& word, std::string_view list) {
  return list.find(" " + word + " ") != std::string_view::npos;
}

bool is_cron_program(const std::string& name, const crontab_entry& entry) {
  const auto* path = entry.variables.find("PATH");
  std::istringstream directories{path ? *path : "/usr/bin:/bin"};
  for (std::string directory; std::getline(directories, directory, ':');)
    if (::access(directory.append("/").append(name).c_str(), X_OK) == 0)
      return true;
  return is_one_of_words(name, " case cd command echo eval exec export for if set source test time "
                               "trap ulimit umask unset until while ");
}

bool is_account_name(const std::string& name) {
  passwd account{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  ::getpwnam_r(name.c_str(), &account, buffer.data(), buffer.size(), &found);
  // The crontab may be from another machine.
  return found != nullptr
         || is_one_of_words(name,
                            " admin centos debian deploy ec2-user nobody pi root ubuntu www-data ");
}

/// The lines of a system crontab differ only by a user before the command.
status check_first_word(const crontab_entry& entry, std::vector<std::string>& warnings) {
  std::istringstream words{entry.command};
  std::string first;
  std::string second;
  words >> first >> second;
  if (!entry.user.empty() || second.empty() || second.find_first_of("-<>|&;") == 0
      || first.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") != std::string::npos
      || is_cron_program(first, entry))
    return unit{};
  if (is_account_name(first))
    return bad_request("the command starts with the user " + first
                       + "; for /etc/crontab and the files of /etc/cron.d, add --system. If it is "
                         "a program, write its full path");
  warnings.push_back(
    first + " is not a program in cron's PATH on this machine; if it is a user, add --system");
  return unit{};
}

} // namespace

result<std::string> crontab_command(const crontab_entry& entry,
                                    std::vector<std::string>& warnings) {
  if (const auto ok = check_first_word(entry, warnings); !ok)
    return ok.error();
  const auto background = find_background_use(entry.command);
  const auto words = crontab_words(entry.command);
  const auto waits = std::ranges::count(words, "wait") > 0;
  if (background.in_child && !waits)
    return bad_request(
      "the command starts a background process in a child shell, which would be "
      "killed when the step ends; remove the &, or start a service from a systemd unit");
  for (const auto& word : words)
    if (is_one_of_words(word, " daemon daemonize disown pm2 screen setsid start-stop-daemon tmux "))
      warnings.push_back(
        "processes that " + word
        + " leaves running are killed when the step ends; start a service from a systemd unit");
  auto command = entry.command;
  if (background.in_shell && !waits) {
    command = std::string{wait_for_background} + "\n" + command;
    warnings.push_back("the step waits for the background process of ["
                       + std::string{trimmed(entry.command)}
                       + "], for at most ten days; start a service from a systemd unit");
  }
  if (!entry.input.empty())
    command = "printf %s " + shell_word(entry.input) + " | {\n" + command + "\n}";
  // Cron continues after a command that fails. Saying so avoids the warning about it.
  if (!entry.variables.contains("SHELL") || *entry.variables.find("SHELL") == "/bin/sh")
    if (!dsl::unchecked_command(command, {}).empty())
      command.insert(0, "set +e; ");
  return command;
}

} // namespace tutti::ctl
