#include "tools/ctl/importers/crontab_command.hpp"

#include "runtime/base/shell_word.hpp"

#include <unistd.h>

#include <sstream>

// Turns the command of a crontab entry into that of a shell step, including the standard input
// after `%`. A system crontab differs only by a user name before the command. Read in the wrong
// format, that name would run as a program, so a first word that looks like a user is an error or a
// warning.
namespace tutti::ctl {

namespace {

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
  // Other accounts, such as backup and news, are also plausible names of programs.
  if (is_one_of_words(first, " centos debian ec2-user nobody root ubuntu www-data "))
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
  TUTTI_TRY(check_first_word(entry, warnings));
  auto command = entry.command;
  if (!entry.input.empty())
    command = "printf %s " + shell_word(entry.input) + " | {\n" + command + "\n}";
  return command;
}

} // namespace tutti::ctl
