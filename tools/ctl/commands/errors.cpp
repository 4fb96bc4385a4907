#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/api/failed_steps.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

std::string cause_lines(const json_value& cause) {
  const auto count = number_of(cause, "count");
  auto out = "  cause " + text_of(cause, "cause") + ": " + counted(count, "iteration") + ": "
             + plain_message(text_of(cause, "example")) + "\n    in step "
             + text_of(cause, "step_id");
  if (text_of(cause, "place") != text_of(cause, "step_id"))
    out += ", at " + one_line(text_of(cause, "place"));
  out += "; first at " + time_text(number_of(cause, "first_time")) + " UTC\n";
  if (count > 1 && !object_of(cause, "common_params").empty())
    out += "    all have " + loop_params_text(member(cause, "common_params")) + "\n";
  out += "   ";
  for (const auto& x : elements_of(cause, "samples"))
    out += " [" + cut(loop_params_text(member(x, "loop_params")), 100) + "]";
  const auto more = count - std::ssize(elements_of(cause, "samples"));
  return out + (more > 0 ? " and " + std::to_string(more) + " more\n" : "\n");
}

std::string failed_step_lines(const failed_step& x, const look& how) {
  const auto& name = x.place.shown;
  if (x.failures.is_null()) {
    const auto state = text_of(x.progress, "status");
    return name + ": " + coloured(state, state, how) + "  " + message_of(x.progress) + "\n";
  }
  const auto& groups = elements_of(x.failures, "groups");
  auto unlisted = number_of(x.failures, "failed");
  auto out = name + ": " + std::to_string(unlisted) + " of "
             + counted(number_of(x.failures, "total"), "iteration") + " failed, "
             + counted(number_of(x.failures, "cause_count"), "cause") + "\n";
  for (const auto& cause : groups) {
    out += cause_lines(cause);
    unlisted -= number_of(cause, "count");
  }
  if (unlisted > 0)
    out += "  " + std::to_string(unlisted) + " more failures are not in these groups\n";
  const auto words = (name.find('[') == std::string::npos ? name : "'" + name + "'")
                     + (groups.empty() ? " --failed"
                                       : " --cause " + text_of(groups.front(), "cause"));
  return out + "Next: tutti logs " + words + "\n      tutti restart " + words + "\n";
}

result<step_place> place_of_errors(const server_link& link, nested_address asked) {
  // An empty step stands for all steps of the iteration.
  if (!asked.parts.empty() && asked.parts.back().where)
    asked.parts.push_back({.step_id = ""});
  return find_step_place(link, asked);
}

exit_code handle_errors(const invocation& call) {
  if (call.given.words.empty())
    return list_failed_runs(call);
  const auto asked = read_nested_address(call.given.words);
  if (!asked)
    return report_usage(call, asked.error().message);
  const auto link = call.link();
  const auto place = place_of_errors(link, *asked);
  if (!place)
    return report(call, place.error(), "tutti ps --all");
  const auto failed = find_failed_steps(link, *place);
  if (!failed)
    return report(call, failed.error(), "tutti get " + asked->root.workflow_id);
  boost::json::array steps;
  std::string page;
  for (const auto& x : *failed) {
    auto one = x.failures.is_object() ? x.failures.as_object() : boost::json::object{};
    for (const auto* name : {"step_id", "status", "message"})
      one[name] = member(x.progress, name);
    steps.push_back(std::move(one));
    page += failed_step_lines(x, call.how);
  }
  print(call,
        boost::json::object{{"workflow_id", place->step.workflow_id},
                            {"workflow_instance_id", place->step.instance_id},
                            {"steps", std::move(steps)}},
        page.empty() ? place->shown + ": no step has failed\n" : page);
  return exit_code::ok;
}

} // namespace

command errors_command() {
  return {
    .name = "errors",
    .group = command_group::inspect,
    .summary = "show the failures of a run, grouped by cause",
    .arguments = {"[ID [INSTANCE [STEP]]]", 0, 3},
    .flags = {{"since", 0, "TIME", "without ID: failures since then, as for 'failed'"}},
    .help
    = "  Iterations of a loop that failed in the same step with the same message, ignoring "
      "numbers,\n"
      "  are one cause. Without ID it lists the failed runs of all workflows, as 'failed' does.\n",
    .examples = "  tutti errors forecast\n"
                "  tutti errors forecast 212 fit\n"
                "  tutti errors 'forecast/212/regions[region=eu]/fit'\n",
    .run = handle_errors,
  };
}

} // namespace tutti::ctl
