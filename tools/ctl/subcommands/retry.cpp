#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/actions/step_action.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_retry(const invocation& call) {
  const auto step = read_step(call);
  return step ? end_step(call, "retry", *step) : report_usage(call, step.error().message);
}

} // namespace

command retry_subcommand() {
  return {
    .name = "retry",
    .summary = "retry a step now instead of after its backoff",
    .arguments = {"ID RUN STEP", 1, 3},
    .flags = with_plan_flags({}),
    .help
    = "  The step must be waiting for a retry, and this uses up that retry. For a step that has\n"
      "  no retries left, use 'tutti restart'. A step that has rescheduled itself gets its next\n"
      "  call now, and uses no retry.\n",
    .examples = "  tutti step retry backfill 3 load\n",
    .run = handle_retry,
  };
}

} // namespace tutti::ctl
