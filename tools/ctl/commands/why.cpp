#include "runtime/base/error_reasons.hpp"
#include "tools/ctl/actions/cluster_health.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/pages.hpp"

#include <set>

// `tutti why`: explains why a run or step is waiting or has failed. The server computes the
// reasons, and `why_page` formats them. For a workflow without runs, it explains what would start
// the first one. A step without reasons is checked to exist, so that a typo does not look like a
// step with nothing wrong.
namespace tutti::ctl {

namespace {

std::string never_run_text(const invocation& call, const std::string& workflow_id) {
  const auto triggers = call.link().get(workflow_path(workflow_id) + "/signal-triggers");
  std::set<std::string> signals;
  if (triggers && triggers->is_array())
    for (const auto& trigger : triggers->get_array())
      if (const auto* names = member(trigger, "used_signals").if_object())
        for (const auto& name : *names)
          signals.emplace(name.key());
  std::string list;
  for (const auto& signal : signals)
    list += (list.empty() ? "[" : ", [") + one_line(signal) + "]";
  return workflow_id + " has never run"
         + (list.empty() ? " and has no triggers" : "; it is waiting for an event of " + list)
         + "\n";
}

bool lacks_step(const server_link& link, const run_name& run, const std::string& step_id) {
  const auto node = link.get(run.path() + "/tree?first=0&path=" + client::percent_encode(step_id));
  return !node && node.error().code == ec::not_found;
}

exit_code handle_why(const invocation& call) {
  auto named = read_address(call.given.words);
  if (!named)
    return report_usage(call, named.error().message);
  const bool whole_workflow = named->instance_id == 0 && named->step_id.empty();
  auto run = latest_run(call.link(), *named);
  if (!run && run.error().code == ec::not_found && whole_workflow)
    // Without runs there is the question when the first one begins.
    return show(
      call, call.link().get(workflow_path(named->workflow_id) + "/why"),
      [&](const json_value& x) {
        auto page = triggers_page(as_named(x, named->workflow_id), wall_clock_ms(), call.how);
        if (run.error().reason == error_reason::run_expired)
          return one_line(run.error().message) + "\n" + page;
        return page.empty() ? never_run_text(call, named->workflow_id)
                            : page + environment_triggers_note(call);
      },
      "tutti workflow list");
  if (!run)
    return report_with_outages(call, run.error(), "tutti workflow list");
  const auto reasons = call.link().get(run->path() + "/why");
  if (!reasons && reasons.error().code == ec::internal)
    return report_with_outages(call, reasons.error(), "tutti get " + named->workflow_id);
  const auto& step = named->step_id;
  const auto is_about_step = [&](const json_value& one) { return text_of(one, "step_id") == step; };
  if (reasons && !step.empty()
      && std::ranges::none_of(elements_of(*reasons, "reasons"), is_about_step)
      && lacks_step(call.link(), *run, step))
    return report(call, {ec::not_found, run_label(*reasons) + " has no step \"" + step + "\""},
                  "tutti get " + named->workflow_id + " " + std::to_string(run->instance_id));
  return show_with_warnings(
    call, reasons,
    [&](const json_value& x) {
      return why_page(as_named(x, named->workflow_id), named->step_id, wall_clock_ms(), call.how)
             + (whole_workflow ? triggers_text(call, named->workflow_id) : std::string{});
    },
    "tutti get " + named->workflow_id, named->run_id);
}

} // namespace

command why_command() {
  return {
    .name = "why",
    .summary = "explain why a run or step is waiting or has failed",
    .arguments = {"ID [RUN [STEP]]", 1, 3},
    .help
    = "  RUN defaults to 'latest'. For a finished run, the command shows the result and its "
      "cause.\n"
      "  For a scheduled workflow, it also shows the next run, or what prevents it. 'tutti run\n"
      "  errors' has tracebacks, and groups the failures of a loop.\n",
    .examples = "  tutti why backfill\n"
                "  tutti why backfill 3 load\n",
    .run = handle_why,
  };
}

} // namespace tutti::ctl
