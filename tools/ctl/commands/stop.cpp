#include "tools/ctl/actions/instance_action.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_stop(const invocation& call) {
  return end_instance(call, call.given.has("kill") ? "kill" : "stop");
}

} // namespace

command stop_command() {
  return {
    .name = "stop",
    .summary = "stop a run, a step, or all runs of a workflow",
    .arguments = {"ID [RUN [STEP]]", 1, 3},
    .flags = with_plan_flags({{"all", 'a', "", "all runs of the workflow, including queued ones"},
                              {"kill", 0, "", "finish as FAILED instead of STOPPED"}}),
    .help
    = "  RUN defaults to 'latest'. Processes receive SIGTERM and a grace period, and the run\n"
      "  finishes as STOPPED. With STEP, only that step is stopped.\n",
    .examples = "  tutti stop backfill\n"
                "  tutti stop backfill --all\n"
                "  tutti stop backfill 3 load\n",
    .run = handle_stop,
  };
}

} // namespace tutti::ctl
