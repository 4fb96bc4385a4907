#include "tools/ctl/actions/instance_action.hpp"
#include "tools/ctl/actions/iterations.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/actions/restart_request.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/step_action.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/run_param.hpp"

// `tutti restart`: creates the next attempt of a run, from its failed steps, from one step, or from
// the beginning. actions/restart_request.cpp builds the request. The output names the version that
// the attempt uses, because it is the original one unless the user chooses another.
namespace tutti::ctl {

namespace {

exit_code restart_step(const invocation& call, const address& step) {
  auto known = with_instance(call.link(), step);
  if (!known)
    return report(call, known.error(), "tutti workflow list");
  const auto response = send_restart(call, *known);
  const auto code = print_step_action(call, *known, response);
  return code == exit_code::ok ? exit_code_of_start(call, *response) : code;
}

exit_code handle_restart(const invocation& original) {
  auto call = original;
  if (call.is_dev_server && !call.given.has("version"))
    call.given.flags["version"] = {"latest"};
  auto named = read_target(call);
  if (!named)
    return report_usage(call, named.error().message);
  if (!named->step_id.empty())
    return restart_step(call, *named);
  auto known = with_instance(call.link(), *named);
  if (!known)
    return report(call, known.error(), "tutti workflow list");
  auto answer = send_restart(call, *known);
  if (!answer)
    return report(call, answer.error(), next_after_instance_action(answer.error(), *known));
  if (is_plan(*answer))
    return print_action_plan(call, *answer);
  const auto shown = as_named(*answer, known->workflow_id);
  if (text_of(*answer, "status") == "STOPPED") {
    print(call, *answer, instance_action_page(shown, call.how));
    return exit_code_of_start(call, *answer);
  }
  print(call, *answer,
        instance_action_page(shown, call.how) + "The run uses version "
          + text_of(*answer, "workflow_version_id")
          + (call.given.has("version") ? ". Any subworkflow that runs again is updated too" : "")
          + ".\nNext: tutti run watch " + shown_workflow_id(shown) + " "
          + text_of(*answer, "workflow_instance_id") + "\n");
  return exit_code::ok;
}

} // namespace

command restart_command() {
  return {
    .name = "restart",
    .summary = "restart a run from its failed steps, a given step, or the start",
    .arguments = {"ID RUN [STEP]", 1, 3},
    .flags = with_plan_flags(with_iteration_flags(
      {{"from-beginning", 0, "", "run all steps again, including completed ones"},
       {"keep", 0, "STEP", "keep this finished step although it is outdated; can be repeated"},
       {"version", 0, "V", "restart with this version: a number, latest, active or default"},
       {"file", 0, "NAME=PATH", "upload another file for a file param; can be repeated"},
       {"param", 'p', "NAME=VALUE", "override a param; can be repeated"},
       literal_flag})),
    .help
    = "  The restart creates the next attempt of the run, and keeps its finished steps. A\n"
      "  finished step runs again, with its downstream steps, if its params, definition or files\n"
      "  have changed. --dry-run shows that, and --keep prevents it.\n"
      "  With STEP, that step and its downstream steps run again, also while other branches of\n"
      "  the run are in progress. The restart uses the same version of the definition. To apply\n"
      "  a fix, push the file and restart with --version latest. Below 'tutti dev', that is the\n"
      "  default.\n",
    .examples = "  tutti restart backfill 3\n"
                "  tutti restart backfill 3 load --dry-run\n"
                "  tutti restart backfill 3 --version latest\n"
                "  tutti restart backfill 3 -p batch=100 --keep extract\n"
                "  tutti restart backfill latest --from-beginning\n",
    .run = handle_restart,
  };
}

} // namespace tutti::ctl
