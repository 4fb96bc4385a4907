#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/mcp/server.hpp"

#include <iostream>

namespace tutti::ctl {

namespace {

exit_code handle_mcp(const invocation& call) {
  mcp::serve(call.link(), call.given.has("allow-write"), std::cin, call.out());
  return exit_code::ok;
}

} // namespace

command mcp_command() {
  return {
    .name = "mcp",
    .group = command_group::inspect,
    .summary = "serve the Model Context Protocol to a coding agent",
    .flags = {{"allow-write", 0, "", "also let the agent start, restart and stop runs"}},
    .help = "  Uses standard input and output. The agent acts with your permissions, and can only\n"
            "  read and validate unless you pass --allow-write.\n",
    .examples = "  tutti mcp --context production\n",
    .run = handle_mcp,
  };
}

} // namespace tutti::ctl
