#include "tools/ctl/command.hpp"

#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

const command* find_command(const std::vector<command>& commands, std::string_view name) {
  for (const auto& candidate : commands)
    if (candidate.name == name)
      return &candidate;
  return nullptr;
}

bool takes_run(const command& target) {
  const auto usage = target.arguments.usage;
  return usage.find("RUN", usage.find("ID ")) != std::string_view::npos;
}

exit_code run_as(std::string_view name, const invocation& call) {
  return find_command(all_commands(), name)->run(call);
}

const std::vector<flag>& common_flags() {
  static const std::vector<flag> flags{
    {"server", 's', "URL", "server; default: TUTTI_SERVER or http://127.0.0.1:8080"},
    {"context", 0, "NAME", "saved by 'tutti login'; default: the current context"},
    {"env", 0, "NAME", "[PROJECT@]ENVIRONMENT; default: TUTTI_ENV or production"},
    {"output", 'o', "FORM", "text or json; default: text on a terminal, else json"},
    {"user", 'u', "NAME", "user name; default: TUTTI_USER or USER"},
    {"help", 'h', "", "print the help of the command"},
  };
  return flags;
}

} // namespace tutti::ctl
