#include "tools/ctl/locate.hpp"
#include "tools/ctl/restart_request.hpp"
#include "tools/ctl/step_action.hpp"
#include "tools/ctl/verb.hpp"
#include "tools/ctl/verbs/on_call.hpp"

namespace tutti::ctl {

namespace {

std::string name_of(const address& x) {
  return x.workflow_id + " " + std::to_string(x.instance_id);
}

/// What to try after a refusal.
std::string next_of(const error& why, const address& asked) {
  return why.code == ec::not_found ? "tutti ps --all" : "tutti get " + name_of(asked);
}

/// For a verb that takes ID and INSTANCE, and maybe a step.
result<address> read_target(const invocation& call, bool instance_needed) {
  auto asked = read_address(call.given.words);
  if (!asked || !asked->step_id.empty())
    return asked;
  const auto& last = call.given.words.back();
  const bool latest_named = last == "latest" || last.find("/latest") != std::string::npos;
  if (instance_needed && asked->instance_id == 0 && !latest_named)
    return error{ec::bad_request, "INSTANCE is missing; it is a number, or 'latest'"};
  return asked;
}

std::string page_of(const json_value& answer) {
  auto text = text_of(answer, "workflow_instance_status");
  if (text.empty())
    text = text_of(answer, "status");
  text += "  " + text_of(answer, "workflow_id") + "/" + text_of(answer, "workflow_instance_id")
          + " run " + text_of(answer, "workflow_run_id");
  const auto info = text_of(answer, "info");
  const auto said = info.empty() ? text_of(member(answer, "timeline_event"), "message") : info;
  return text + (said.empty() ? "" : "  " + one_line(said)) + "\n";
}

exit_code end_instance(const invocation& call, std::string_view action, bool instance_needed) {
  if (call.given.has("all"))
    return act_on_all_runs(call, action);
  auto asked = read_target(call, instance_needed);
  if (!asked)
    return report_usage(call.err(), action, asked.error().message);
  if (!asked->step_id.empty())
    return end_step(call, action, *asked);
  auto known = with_instance(call.link(), *asked);
  if (!known)
    return report(call, known.error(), "tutti ps");
  const auto target = instance_path(known->workflow_id, known->instance_id) + "/actions/"
                      + std::string{action};
  auto answer = call.link().send("PUT", target);
  if (!answer)
    return report(call, answer.error(), next_of(answer.error(), *known));
  auto page = page_of(*answer);
  if (member(*answer, "completed") == json_value(false))
    page += "Next: tutti watch " + name_of(*known) + "\n";
  print(call, *answer, page);
  if (asked->instance_id == 0)
    mention_other_runs(call, known->workflow_id, known->instance_id);
  return exit_code::ok;
}

} // namespace

exit_code stop_verb(const invocation& call) {
  return end_instance(call, "stop", false);
}

exit_code kill_verb(const invocation& call) {
  return end_instance(call, "kill", true);
}

exit_code pause_workflow(const invocation& call, bool paused) {
  const auto& id = call.given.words.front();
  auto answer
    = call.link().send("PUT", workflow_path(id) + (paused ? "/actions/pause" : "/actions/resume"));
  if (!answer)
    return report(call, answer.error(), "tutti ps --all");
  print(call, *answer, one_line(text_of(*answer, "message")) + "\n");
  return exit_code::ok;
}

exit_code pause_verb(const invocation& call) {
  return is_bulk_pause(call) ? pause_matching(call, true) : pause_workflow(call, true);
}

exit_code restart_verb(const invocation& call) {
  auto asked = read_target(call, true);
  if (!asked)
    return report_usage(call.err(), "restart", asked.error().message);
  if (!asked->step_id.empty())
    return restart_step(call, *asked);
  auto known = with_instance(call.link(), *asked);
  if (!known)
    return report(call, known.error(), "tutti ps --all");
  auto answer = send_restart(call, *known);
  if (!answer)
    return report(call, answer.error(), next_of(answer.error(), *known));
  print(call, *answer,
        page_of(*answer) + "It runs version " + text_of(*answer, "workflow_version_id")
          + ".\nNext: tutti watch " + name_of(*known) + "\n");
  return exit_code::ok;
}

} // namespace tutti::ctl
