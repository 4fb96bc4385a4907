#include "tools/ctl/actions/approval.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

command reject_subcommand() {
  return {
    .name = "reject",
    .summary = "reject a step that waits for approval",
    .arguments = {"ID RUN STEP", 1, 3},
    .flags = {approval_comment_flag, approval_run_flag},
    .help = "  The step fails and is not retried. A restart asks for approval again.\n",
    .examples = "  tutti step reject release 12 ship -m 'error rate too high'\n",
    .run = [](const invocation& call) { return answer_approval_step(call, "reject"); },
  };
}

} // namespace tutti::ctl
