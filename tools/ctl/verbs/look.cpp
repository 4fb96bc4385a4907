#include "config/options/values.hpp"
#include "tools/ctl/locate.hpp"
#include "tools/ctl/pages.hpp"
#include "tools/ctl/paging.hpp"
#include "tools/ctl/verb.hpp"
#include "tools/ctl/verbs/on_call.hpp"

namespace tutti::ctl {

namespace {

exit_code show(const invocation& call, const result<json_value>& answer,
               const std::function<std::string(const json_value&)>& page, std::string_view next) {
  if (!answer)
    return report(call, answer.error(), next);
  print(call, *answer, call.json ? std::string{} : page(*answer));
  return exit_code::ok;
}

/// When the workflow begins by itself; empty if it never does, or if nobody knows.
std::string triggers_text(const invocation& call, const std::string& workflow_id) {
  if (call.json)
    return {};
  const auto answer = call.link().get(workflow_path(workflow_id) + "/why");
  const auto page = answer ? triggers_page(*answer, wall_clock_ms(), call.how) : std::string{};
  return page.empty() ? page : "\n" + page;
}

exit_code get_definition(const invocation& call, const address& asked) {
  const auto version = call.given.has("version") ? call.given.text("version") : "default";
  return show(
    call,
    call.link().get(workflow_path(asked.workflow_id) + "/versions/"
                    + client::percent_encode(version)),
    [&](const json_value& x) {
      return definition_page(x, call.how) + triggers_text(call, asked.workflow_id);
    },
    "tutti ps --all");
}

/// The API shows a step as an earlier run left it until the latest run begins it.
std::string earlier_run_note(const invocation& call, const address& asked, const json_value& step) {
  const auto progress = call.link().get(instance_path(asked.workflow_id, asked.instance_id)
                                        + "/runs/latest/progress");
  if (!progress || !has_not_begun(*progress, asked.step_id))
    return {};
  return "not begun in run " + text_of(*progress, "workflow_run_id") + "; shown is run "
         + text_of(step, "workflow_run_id") + "\n";
}

exit_code get_step(const invocation& call, const address& asked) {
  const auto step = call.link().get(step_path(asked));
  const auto note = step ? earlier_run_note(call, asked, *step) : std::string{};
  if (call.json && !note.empty())
    call.err() << "tutti: " << note;
  return show(
    call, step, [&](const json_value& x) { return note + step_page(x, wall_clock_ms(), call.how); },
    "tutti get " + asked.workflow_id + " " + std::to_string(asked.instance_id));
}

exit_code get_instance(const invocation& call, const address& asked) {
  return show(
    call, call.link().get(instance_path(asked.workflow_id, asked.instance_id)),
    [&](const json_value& x) { return instance_page(x, wall_clock_ms(), call.how); },
    "tutti runs " + asked.workflow_id);
}

} // namespace

exit_code ps_verb(const invocation& call) {
  std::int64_t number = 20;
  if (call.given.has("number")) {
    auto asked = config::read_integer(call.given.text("number"), {1, 200});
    if (!asked)
      return report_usage(call.err(), "ps",
                          "-n " + call.given.text("number") + ": " + asked.error().message);
    number = *asked;
  }
  const bool all = call.given.has("all");
  const auto target = with_filters(call, all ? "/api/v3/workflows" : "/api/v3/instances");
  return show(
    call, get_list(call.link(), target, number, call.given.text("after")),
    [&](const json_value& x) {
      if (elements_of(x, "elements").empty() && !with_filters(call, {}).empty())
        return "Nothing matches.\n" + more_text(x);
      return all ? workflows_page(x, call.how) : active_runs_page(x, wall_clock_ms(), call.how);
    },
    "");
}

exit_code get_verb(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (!asked)
    return report_usage(call.err(), "get", asked.error().message);
  if (call.given.has("definition") || call.given.has("version"))
    return get_definition(call, *asked);
  const bool whole_workflow = asked->instance_id == 0 && asked->step_id.empty();
  auto known = with_instance(call.link(), *asked);
  if (!known && known.error().code == ec::not_found && whole_workflow)
    // There is the workflow, but no instance; or not even that, and the answer says so.
    return show(
      call, call.link().get(workflow_path(asked->workflow_id) + "/overview"),
      [&](const json_value& x) {
        return overview_page(x, call.how) + triggers_text(call, asked->workflow_id);
      },
      "tutti ps --all");
  if (!known)
    return report(call, known.error(), "tutti ps --all");
  return known->step_id.empty() ? get_instance(call, *known) : get_step(call, *known);
}

exit_code why_verb(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (!asked)
    return report_usage(call.err(), "why", asked.error().message);
  const bool whole_workflow = asked->instance_id == 0 && asked->step_id.empty();
  auto run = latest_run(call.link(), *asked);
  if (!run && run.error().code == ec::not_found && whole_workflow)
    // Without runs there is the question when the first one begins.
    return show(
      call, call.link().get(workflow_path(asked->workflow_id) + "/why"),
      [&](const json_value& x) {
        auto page = triggers_page(x, wall_clock_ms(), call.how);
        if (run.error().message.find("removed by retention") != std::string::npos)
          return one_line(run.error().message) + "\n" + page;
        return page.empty() ? asked->workflow_id + " has never run and has no time triggers\n"
                            : page;
      },
      "tutti ps --all");
  if (!run)
    return report(call, run.error(), "tutti ps --all");
  return show(
    call, call.link().get(run->path() + "/why"),
    [&](const json_value& x) {
      return why_page(x, asked->step_id, wall_clock_ms(), call.how)
             + (whole_workflow ? triggers_text(call, asked->workflow_id) : std::string{});
    },
    "tutti get " + asked->workflow_id);
}

} // namespace tutti::ctl
