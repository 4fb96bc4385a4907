#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/actions/step_action.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_skip(const invocation& call) {
  auto asked = read_step(call);
  return asked ? end_step(call, "skip", *asked) : report_usage(call, asked.error().message);
}

} // namespace

command skip_subcommand() {
  return {
    .name = "skip",
    .summary = "skip a step",
    .arguments = {"ID RUN STEP", 1, 3},
    .flags = with_plan_flags({}),
    .help = "  A running step is terminated first. Downstream steps continue as if the step had\n"
            "  succeeded.\n",
    .examples = "  tutti step skip backfill 3 load\n",
    .run = handle_skip,
  };
}

} // namespace tutti::ctl
