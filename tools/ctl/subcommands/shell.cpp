#include "tools/ctl/shell/shell.hpp"

#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

command shell_subcommand() {
  return {
    .name = "shell",
    .summary = "inspect and maintain a node in the admin shell",
    .arguments = {"[NODE]", 0, 1},
    .flags = {{"data", 0, "DIR", "connect through the socket in this data directory"},
              {"execute", 'e', "COMMAND", "run this command and exit; can be repeated"},
              {"yes", 'y', "", "confirm all actions"}},
    .help
    = "  NODE is the number of a node, reached through the server; the default is the server.\n"
      "  With --data the shell uses the socket in that directory, without a login. If no server\n"
      "  is specified, it tries the socket in TUTTI_DATA or /var/lib/tutti. Without -e it reads\n"
      "  commands from standard input. A script stops at its first error. Type 'help' for the\n"
      "  list of commands.\n",
    .examples
    = "  tutti admin shell --data /var/lib/tutti\n"
      "  tutti admin shell 2 -e shards -e 'actors --top mailbox'\n"
      "  echo \"sql select status, count(*) from steps group by 1\" | tutti admin shell\n",
    .run = run_admin_shell,
  };
}

} // namespace tutti::ctl
