#include "tools/ctl/actions/step_action.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_step_resume(const invocation& call) {
  const auto named = read_step(call);
  if (!named)
    return report_usage(call, named.error().message);
  auto known = with_instance(call.link(), *named);
  if (!known)
    return report(call, known.error(), "tutti workflow list");
  auto step = call.link().get(step_path(*known) + "?enriched=false");
  if (!step)
    return report(call, step.error(), next_after_step_action(step.error(), *known));
  const auto target
    = std::string{breakpoints_path} + "/" + client::percent_encode(known->workflow_id)
      + "/instances/" + std::to_string(known->instance_id) + "/runs/"
      + text_of(*step, "workflow_run_id") + "/steps/" + client::percent_encode(known->step_id)
      + "/attempts/" + text_of(*step, "step_attempt_id") + "/actions/resume";
  return print_step_action(call, *known, call.link().send("PUT", target, "{}", "application/json"));
}

} // namespace

command step_command() {
  return {
    .name = "step",
    .summary = "approve, skip or retry a step; set breakpoints and limits",
    .help = "  'tutti get', 'logs', 'why', 'restart' and 'stop' also take a step.\n",
    .examples = "  tutti step approvals\n"
                "  tutti step approve release/12/ship\n"
                "  tutti step skip orders/7/load\n",
    .subcommands = {{.name = "resume",
                     .summary = "continue a step that waits at a breakpoint",
                     .arguments = {"ID RUN STEP", 1, 3},
                     .run = handle_step_resume},
                    approvals_subcommand(),
                    approve_subcommand(),
                    reject_subcommand(),
                    skip_subcommand(),
                    retry_subcommand(),
                    break_subcommand(),
                    values_subcommand(),
                    events_subcommand(),
                    step_token_subcommand()},
  };
}

} // namespace tutti::ctl
