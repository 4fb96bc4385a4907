#include "tools/ctl/actions/instance_action.hpp"

#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/step_action.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/output/pages.hpp"

namespace tutti::ctl {

std::string instance_words(const address& x) {
  return x.workflow_id + " " + std::to_string(x.instance_id);
}

std::string next_after_instance_action(const error& why, const address& asked) {
  return why.code == ec::not_found ? "tutti workflow list" : "tutti get " + instance_words(asked);
}

result<address> read_target(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (!asked || !asked->step_id.empty())
    return asked;
  const auto& last = call.given.words.back();
  const bool latest_named = last == "latest" || last.find("/latest") != std::string::npos;
  if (asked->instance_id == 0 && !latest_named)
    return error{ec::bad_request, "RUN is missing; specify a number or 'latest'"};
  return asked;
}

std::string instance_action_page(const json_value& answer, const look& how) {
  auto text = text_of(answer, "workflow_instance_status");
  if (text.empty())
    text = text_of(answer, "status");
  text = status_word(text, how) + "  " + run_label(answer);
  const auto info = text_of(answer, "info");
  const auto said = info.empty() ? event_words(member(answer, "timeline_event")) : info;
  return text + (said.empty() ? "" : "  " + one_line(said)) + "\n";
}

exit_code exit_code_of_start(const invocation& call, const json_value& response) {
  if (text_of(response, "status") != "STOPPED")
    return exit_code::ok;
  call.err() << "tutti: no step has run. The workflow's run strategy has stopped this run, because "
                "another run is not finished. Try again after that run\n";
  return exit_code::run_failed;
}

exit_code end_instance(const invocation& call, std::string_view action) {
  if (call.given.has("all"))
    return act_on_all_runs(call, action);
  auto asked = read_address(call.given.words);
  if (!asked)
    return report_usage(call, asked.error().message);
  if (!asked->step_id.empty())
    return end_step(call, action, *asked);
  auto known = with_instance(call.link(), *asked);
  if (!known)
    return report(call, known.error(), "tutti runs --active");
  const auto target = instance_path(known->workflow_id, known->instance_id) + "/actions/"
                      + std::string{action};
  auto answer = send_action(call, "PUT", target);
  if (!answer)
    return report(call, answer.error(), next_after_instance_action(answer.error(), *known));
  if (is_plan(*answer))
    return print_action_plan(call, *answer);
  auto page = instance_action_page(as_named(*answer, known->workflow_id), call.how);
  if (member(*answer, "completed") == json_value(false))
    page = "Stopping " + run_label(as_named(*answer, known->workflow_id))
           + "\nNext: tutti run watch " + instance_words(*known) + "\n";
  print(call, *answer, page);
  if (asked->instance_id == 0)
    mention_other_runs(call, known->workflow_id, known->instance_id);
  return exit_code::ok;
}

} // namespace tutti::ctl
