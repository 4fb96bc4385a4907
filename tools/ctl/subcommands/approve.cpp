#include "tools/ctl/actions/approval.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

command approve_subcommand() {
  return {
    .name = "approve",
    .summary = "approve a step that waits for approval",
    .arguments = {"ID RUN STEP", 1, 3},
    .flags = {{"param", 'p', "NAME=VALUE", "set an input of the approval; can be repeated"},
              approval_comment_flag,
              approval_run_flag},
    .help
    = "  The step succeeds, and its inputs become its outputs. 'tutti step approvals' lists the\n"
      "  waiting steps and their inputs.\n",
    .examples = "  tutti step approve release 12 ship -p percent=50\n",
    .run = [](const invocation& call) { return answer_approval_step(call, "approve"); },
  };
}

} // namespace tutti::ctl
