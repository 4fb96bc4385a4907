#include "tools/ctl/command.hpp"

namespace tutti::ctl {

const command* find_command(const std::vector<command>& commands, std::string_view name) {
  for (const auto& candidate : commands)
    if (candidate.name == name)
      return &candidate;
  return nullptr;
}

const std::vector<flag>& common_flags() {
  static const std::vector<flag> flags{
    {"server", 's', "URL", "server; default: TUTTI_SERVER or http://127.0.0.1:8080"},
    {"context", 0, "NAME", "context saved by 'tutti login'; default: the current one"},
    {"env", 0, "NAME", "environment, as NAME or PROJECT@NAME; default: TUTTI_ENV or production"},
    {"output", 'o', "FORM", "text or json; default: text on a terminal, otherwise json"},
    {"user", 'u', "NAME", "user name; default: TUTTI_USER or USER"},
    {"help", 'h', "", "print the help of the command"},
  };
  return flags;
}

} // namespace tutti::ctl
