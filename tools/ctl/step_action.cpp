#include "tools/ctl/step_action.hpp"

#include "tools/ctl/locate.hpp"
#include "tools/ctl/restart_request.hpp"
#include "tools/ctl/verbs/on_call.hpp"

namespace tutti::ctl {

namespace {

std::string words_of(const address& x) {
  return x.workflow_id + " " + std::to_string(x.instance_id) + " " + x.step_id;
}

/// What to try after a refusal.
std::string next_of(const error& why, const address& asked) {
  if (why.code == ec::not_found)
    return "tutti get " + asked.workflow_id + " " + std::to_string(asked.instance_id);
  return "tutti why " + words_of(asked);
}

/// The status of the step if it has one now, and what was done.
std::string page_of(const json_value& answer, const address& step) {
  auto text = text_of(member(answer, "step_runtime_state"), "status");
  text += (text.empty() ? "" : "  ") + step.workflow_id + "/" + std::to_string(step.instance_id)
          + "/" + step.step_id + " run " + text_of(answer, "workflow_run_id");
  const auto attempt = text_of(answer, "step_attempt_id");
  if (!attempt.empty())
    text += " attempt " + attempt;
  const auto said = text_of(member(answer, "timeline_event"), "message");
  return text + (said.empty() ? "" : "  " + one_line(said)) + "\n";
}

exit_code tell(const invocation& call, const address& asked, const result<json_value>& answer) {
  if (!answer)
    return report(call, answer.error(), next_of(answer.error(), asked));
  print(call, *answer, page_of(*answer, asked));
  return exit_code::ok;
}

/// For verbs that take ID INSTANCE STEP, all of them.
result<address> read_step(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (asked && asked->step_id.empty())
    return error{ec::bad_request, "expected ID INSTANCE STEP; INSTANCE may be 'latest'"};
  return asked;
}

} // namespace

exit_code end_step(const invocation& call, std::string_view action, const address& step) {
  auto known = with_instance(call.link(), step);
  if (!known)
    return report(call, known.error(), "tutti ps --all");
  return tell(call, *known,
              call.link().send("PUT", step_path(*known) + "/actions/" + std::string{action}));
}

exit_code restart_step(const invocation& call, const address& step) {
  auto known = with_instance(call.link(), step);
  if (!known)
    return report(call, known.error(), "tutti ps --all");
  return tell(call, *known, send_restart(call, *known));
}

exit_code skip_verb(const invocation& call) {
  auto asked = read_step(call);
  return asked ? end_step(call, "skip", *asked)
               : report_usage(call.err(), "skip", asked.error().message);
}

// -- breakpoints ----------------------------------------------------------------------------------

namespace {

constexpr std::string_view breakpoints_path = "/api/v3/workflows/steps/breakpoints";

} // namespace

exit_code resume_verb(const invocation& call) {
  if (is_bulk_pause(call))
    return pause_matching(call, false);
  auto asked = read_step(call);
  if (!asked && call.given.words.size() == 1
      && call.given.words.front().find('/') == std::string::npos)
    return pause_workflow(call, false);
  if (!asked)
    return report_usage(call.err(), "resume", asked.error().message);
  auto known = with_instance(call.link(), *asked);
  if (!known)
    return report(call, known.error(), "tutti ps --all");
  auto step = call.link().get(step_path(*known) + "?enriched=false");
  if (!step)
    return report(call, step.error(), next_of(step.error(), *known));
  const auto target
    = std::string{breakpoints_path} + "/" + client::percent_encode(known->workflow_id)
      + "/instances/" + std::to_string(known->instance_id) + "/runs/"
      + text_of(*step, "workflow_run_id") + "/steps/" + client::percent_encode(known->step_id)
      + "/attempts/" + text_of(*step, "step_attempt_id") + "/actions/resume";
  return tell(call, *known, call.link().send("PUT", target, "{}", "application/json"));
}

exit_code break_verb(const invocation& call) {
  const auto& words = call.given.words;
  const auto name = "step '" + words[1] + "' of '" + words[0] + "'";
  const auto next = "tutti get " + words[0] + " --definition";
  if (call.given.has("remove")) {
    const auto target = std::string{breakpoints_path}
                        + "?workflowId=" + client::percent_encode(words[0])
                        + "&stepId=" + client::percent_encode(words[1]);
    auto answer = call.link().send("DELETE", target);
    if (!answer)
      return report(call, answer.error(), next);
    print(call, *answer, one_line(text_of(member(*answer, "timeline_event"), "message")) + "\n");
    return exit_code::ok;
  }
  const boost::json::object body{{"workflow_id", words[0]}, {"step_id", words[1]}};
  auto answer = call.link().send("POST", std::string{breakpoints_path},
                                 boost::json::serialize(body), "application/json");
  if (!answer)
    return report(call, answer.error(), next);
  print(call, *answer,
        "Each new attempt of " + name + " waits now.\n" + "Next: tutti resume " + words[0]
          + " INSTANCE " + words[1] + "\n");
  return exit_code::ok;
}

} // namespace tutti::ctl
