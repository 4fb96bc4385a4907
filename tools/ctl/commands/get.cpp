#include "config/options/values.hpp"
#include "tools/ctl/actions/calls.hpp"
#include "tools/ctl/actions/iterations.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/api/summary.hpp"
#include "tools/ctl/api/template_calls.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/pages.hpp"

namespace tutti::ctl {

namespace {

/// Empty for the internal workflow of a loop or a call.
std::string web_line(const invocation& call, const address& shown) {
  return shown.workflow_id.starts_with("maestro_") ? ""
                                                   : "\nWeb UI: " + web_url(call, shown) + "\n";
}

exit_code print_workflow_source(const invocation& call, const std::string& version_path) {
  const auto source = call.link().get(version_path + "/source");
  if (!source)
    return report(call, source.error());
  const auto text = text_of(*source, "text");
  if (call.json && call.form_named)
    print(call, *source, {});
  else
    call.out() << (call.how.terminal ? printable(text) : text);
  return exit_code::ok;
}

exit_code get_definition(const invocation& call, const address& asked) {
  const auto version = call.given.has("version") ? call.given.text("version") : "default";
  const auto path = workflow_path(asked.workflow_id) + "/versions/"
                    + client::percent_encode(version);
  if (call.given.has("source"))
    return print_workflow_source(call, path);
  const address workflow{asked.workflow_id, 0, {}};
  const auto definition = call.link().get(path);
  if (definition && call.given.has("web"))
    return open_web_page(call, workflow);
  return show(
    call, definition,
    [&](const json_value& x) {
      return definition_page(x, call.how) + triggers_text(call, asked.workflow_id)
             + web_line(call, workflow);
    },
    "tutti workflow list");
}

/// The API shows a step as an earlier run left it until the latest run begins it.
std::string earlier_run_note(const invocation& call, const address& asked, const json_value& step) {
  const auto progress = call.link().get(run_path(asked) + "/progress");
  if (!progress || !has_not_begun(*progress, asked.step_id))
    return {};
  return "not started in attempt " + text_of(*progress, "workflow_run_id")
         + " of the run; showing attempt " + text_of(step, "workflow_run_id") + "\n";
}

/// Empty unless the step has started the jobs of a template.
std::string template_jobs_table(const invocation& call, const address& named,
                                const json_value& step) {
  if (call.json || member(member(member(step, "definition"), "while"), "job_template").is_null())
    return {};
  const run_name run{named.workflow_id, named.instance_id, number_of(step, "workflow_run_id")};
  const auto calls = find_template_calls(call.link(), run.path(), named.step_id);
  if (calls && calls->empty())
    return {};
  const auto progress = calls ? call.link().get(calls->front().jobs.path() + "/progress")
                              : calls.error();
  if (!progress)
    return "\nCannot list the steps: " + one_line(progress.error().message) + "\n";
  table jobs{.head = {"STATUS", "STEP", "MESSAGE"}, .rows = {}, .status_column = 0};
  for (const auto& job : elements_of(*progress, "steps"))
    jobs.rows.push_back({text_of(job, "status"),
                         one_line(named.step_id + "/" + text_of(job, "step_id")), message_of(job)});
  return "\nJobs\n" + render(jobs, call.how);
}

/// Adds the field `summary` to the response for a run or, with `step_id`, for a step.
result<json_value> with_summary(const invocation& call, result<json_value> response,
                                const std::string& step_id) {
  if (response && response->is_object())
    if (auto summary = summary_or_null(call.link(), run_of_node(*response), step_id);
        !summary.is_null())
      response->get_object()["summary"] = std::move(summary);
  return response;
}

exit_code get_step(const invocation& call, const address& asked) {
  auto step = call.link().get(step_path(asked));
  if (step && asked.run_id != 0 && number_of(*step, "workflow_run_id") > asked.run_id)
    step = call.link().get(run_path(asked) + "/steps/" + client::percent_encode(asked.step_id)
                           + "/attempts/latest");
  const auto note = step ? earlier_run_note(call, asked, *step) : std::string{};
  if (call.json && !note.empty())
    call.err() << "tutti: " << note;
  return show(
    call, with_summary(call, step, asked.step_id),
    [&](const json_value& x) {
      return note + step_page(as_named(x, asked.workflow_id), wall_clock_ms(), call.how)
             + template_jobs_table(call, asked, x) + web_line(call, asked);
    },
    "tutti get " + asked.workflow_id + " " + std::to_string(asked.instance_id));
}

exit_code get_instance(const invocation& call, const address& asked) {
  const auto instance = call.link().get(asked.run_id == 0
                                          ? instance_path(asked.workflow_id, asked.instance_id)
                                          : run_path(asked) + "?aggregated=true");
  return show_with_warnings(
    call, with_summary(call, instance, ""),
    [&](const json_value& x) {
      const auto progress = call.link().get(run_of_node(x).path() + "/progress");
      return instance_page(as_named(x, asked.workflow_id), wall_clock_ms(), call.how,
                           progress ? *progress : json_value{})
             + call_tables(call, x) + web_line(call, asked);
    },
    "tutti runs " + asked.workflow_id, asked.run_id);
}

exit_code handle_get(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (!asked)
    return report_usage(call, asked.error().message);
  if (call.given.has("version"))
    return get_definition(call, *asked);
  if (call.given.has("run") && call.given.text("run") != "latest") {
    const auto number = config::read_integer(call.given.text("run"), {1, INT64_MAX});
    if (!number)
      return report_usage(call, "--run: " + number.error().message);
    asked->run_id = *number;
  }
  const bool whole_workflow = asked->instance_id == 0 && asked->step_id.empty();
  auto known = with_instance(call.link(), *asked);
  if (!known && whole_workflow && call.given.has("web"))
    return get_definition(call, *asked);
  if (!known && known.error().code == ec::not_found && whole_workflow)
    // There is the workflow, but no instance; or not even that, and the answer says so.
    return show(
      call, call.link().get(workflow_path(asked->workflow_id) + "/overview"),
      [&](const json_value& x) {
        return overview_page(as_named(x, asked->workflow_id), call.how)
               + triggers_text(call, asked->workflow_id);
      },
      "tutti workflow list");
  if (!known)
    return report(call, known.error(), "tutti workflow list");
  if (known->run_id != 0 || call.given.has("web"))
    if (const auto run = latest_run(call.link(), *known); !run)
      return report(call, run.error());
  if (call.given.has("web"))
    return open_web_page(call, *known);
  return known->step_id.empty() ? get_instance(call, *known) : get_step(call, *known);
}

} // namespace

command get_command() {
  return {
    .name = "get",
    .summary = "show a run or a step, or open it in the web UI",
    .arguments = {"ID [RUN [STEP]]", 1, 3},
    .flags = with_iteration_list_flags(
      {web_flag,
       {"run", 0, "N", "select this attempt of the run, like RUN.N"},
       {"version", 0, "V", "show this version: a number, active, latest or default"}}),
    .help
    = "  RUN defaults to 'latest'. A call of a dynamic workflow is a STEP such as 'load#17'.\n"
      "  A terminal omits the params and steps that Tutti has generated. In JSON, which has them,\n"
      "  a step's output NAME is at .params.NAME.value.\n",
    .examples = "  tutti get backfill\n"
                "  tutti get backfill 3 load\n"
                "  tutti get backfill/3 --web\n",
    .run = handle_get,
  };
}

} // namespace tutti::ctl
