#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/traceback.hpp"
#include "tools/ctl/api/failed_steps.hpp"
#include "tools/ctl/api/summary.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/summary_text.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <set>

// `tutti run errors`: shows why a run failed, without the user opening each log. A failed step has
// its message and traceback. The iterations of a loop are grouped by cause, so that thousands of
// failures take a few lines, and a failed template call is replaced by its failed jobs. The calls
// of a dynamic workflow are listed like steps. The server's wording of a failure and its traceback
// cost extra requests, so only the first failures get them. Without a workflow, the command lists
// the failed runs.
namespace tutti::ctl {

namespace {

std::string cause_lines(const json_value& cause) {
  const auto count = number_of(cause, "count");
  const auto& leaf = member(cause, "failure");
  const auto example = leaf.is_null() ? text_of(cause, "example")
                                      : text_of(leaf, "label") + ": " + text_of(leaf, "error");
  auto out = "  cause " + text_of(cause, "cause") + ": " + counted(count, "iteration") + ": "
             + one_line(example) + "\n    in step " + text_of(cause, "step_id");
  if (text_of(cause, "place") != text_of(cause, "step_id"))
    out += ", at " + one_line(text_of(cause, "place"));
  out += "; first at " + time_text(number_of(cause, "first_time")) + "\n";
  if (count > 1 && !object_of(cause, "common_params").empty())
    out += "    all have " + loop_params_text(member(cause, "common_params")) + "\n";
  out += "   ";
  for (const auto& x : elements_of(cause, "samples"))
    out += " [" + cut(loop_params_text(member(x, "loop_params")), 100) + "]";
  const auto more = count - std::ssize(elements_of(cause, "samples"));
  return out + (more > 0 ? " and " + std::to_string(more) + " more\n" : "\n")
         + indented_lines(text_of(cause, "traceback"), "    | ");
}

std::string failed_step_lines(const failed_step& x, const std::string& restart_option,
                              const look& how) {
  const auto& name = x.place.shown;
  if (x.failures.is_null()) {
    const auto state = text_of(x.progress, "status");
    const auto cause = cause_text(x.progress);
    return name + ": " + coloured(status_word(state, how), state, how)
           + (cause.empty() ? "  " + message_of(x.progress) : "\n  " + cause) + "\n"
           + indented_lines(text_of(x.progress, "traceback"), "  | ");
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
  return out + "Next: tutti logs " + words + "\n      tutti restart " + words + restart_option
         + "\n";
}

/// Adds the fields `failure` and `traceback` of the failed leaf at or below `path`. `fallback` is
/// the step whose traceback to use if the server has no summaries.
void add_leaf(json_value& to, const server_link& link, const run_name& run, const std::string& path,
              const json_value& fallback) {
  const auto summary = summary_or_null(link, run, path);
  const auto& leaf = member(summary, "failure");
  const auto& step = leaf.is_object() ? leaf : fallback;
  auto traceback = text_of(leaf, "traceback");
  if (traceback.empty() && step.is_object())
    traceback = traceback_of(link, run_of_node(step), text_of(step, "step_id"));
  if (leaf.is_object()) {
    auto& added = to.as_object()["failure"] = leaf;
    added.as_object().erase("traceback");
  }
  if (!traceback.empty())
    to.as_object()["traceback"] = traceback;
}

/// Replaces each failed call of a template by its failed jobs, if it has any.
// NOLINTNEXTLINE(misc-no-recursion): the nesting of calls is limited
result<std::vector<failed_step>> find_failed_jobs(const server_link& link, const step_place& in) {
  const auto steps = TUTTI_TRY(find_failed_steps(link, in));
  std::vector<failed_step> found;
  for (const auto& step : steps) {
    const auto inline_id = text_of(member(step.progress, "while"), "inline_workflow_id");
    std::vector<failed_step> jobs;
    if (!inline_id.empty() && !member(step.progress, "template").is_null())
      if (auto inner = find_failed_jobs(link, {{inline_id, 1, ""}, step.place.shown}))
        jobs = std::move(*inner);
    if (jobs.empty())
      found.push_back(step);
    for (auto& job : jobs) {
      job.progress.at("step_id") = step.place.step.step_id + "/" + text_of(job.progress, "step_id");
      found.push_back(std::move(job));
    }
  }
  return found;
}

/// Adds the failed leaves of the first steps and causes. Each costs up to five requests.
void add_leaves(const server_link& link, std::vector<failed_step>& steps) {
  int remaining = 20;
  for (auto& step : steps) {
    const auto& id = step.place.step.step_id;
    if (remaining <= 0)
      return;
    const auto run = latest_run(link, step.place.step);
    if (!run)
      continue;
    if (step.failures.is_null()) {
      --remaining;
      const auto own = run_with_step(link, *run, id);
      add_leaf(step.progress, link, *run, id,
               boost::json::object{{"workflow_id", own.workflow_id},
                                   {"workflow_instance_id", own.instance_id},
                                   {"workflow_run_id", own.run_id},
                                   {"step_id", id}});
    }
    if (elements_of(step.failures, "groups").empty())
      continue;
    for (auto& cause : step.failures.at("groups").as_array())
      if (remaining-- > 0 && !elements_of(cause, "samples").empty()) {
        const auto sample = elements_of(cause, "samples").front();
        add_leaf(cause, link, *run, id + "[" + text_of(sample, "workflow_instance_id") + "]",
                 member(sample, "failed_step"));
      }
  }
}

/// The summary of each dynamic step at this place that has started.
std::vector<json_value> dynamic_step_summaries(const server_link& link, const step_place& in) {
  std::vector<json_value> summaries;
  const auto progress = link.get(run_path(in.step) + "/progress");
  if (!progress)
    return summaries;
  for (const auto& step : elements_of(*progress, "steps"))
    if (const auto id = text_of(step, "step_id");
        !member(step, "calls").is_null() && (in.step.step_id.empty() || in.step.step_id == id))
      summaries.push_back(summary_or_null(link, run_of_node(*progress), id));
  return summaries;
}

/// Appends the failed calls of a dynamic step, and returns them as text. The call that has failed
/// the step is shown with the step.
std::string add_failed_calls(boost::json::array& calls, const json_value& summary,
                             const look& how) {
  std::string lines;
  std::set<std::string> tracebacks;
  for (const auto& call : elements_of(summary, "failures")) {
    if (text_of(call, "path") == text_of(summary, "path"))
      continue;
    calls.push_back(call);
    if (text_of(call, "path") == text_of(member(summary, "failure"), "path"))
      continue;
    const auto state = text_of(call, "status");
    lines += "call " + one_line(text_of(call, "path")) + ": "
             + coloured(status_word(state, how), state, how) + "\n  "
             + one_line(text_of(call, "text")) + "\n";
    if (const auto traceback = text_of(call, "traceback"); tracebacks.insert(traceback).second)
      lines += indented_lines(traceback, "  | ");
  }
  if (member(summary, "has_more_failures") == true)
    lines += "More calls have failed; 'tutti get' counts them.\n";
  return lines;
}

json_value failed_step_json(const failed_step& step) {
  auto described = step.failures.is_object() ? step.failures.as_object() : boost::json::object{};
  for (const auto* name : {"step_id", "status", "message"})
    described[name] = member(step.progress, name);
  for (const auto* name : {"reason", "fields", "failure", "traceback"})
    if (const auto& value = member(step.progress, name); !value.is_null())
      described[name] = value;
  return described;
}

result<step_place> place_of_errors(const server_link& link, nested_address named) {
  // An empty step stands for all steps of the iteration.
  if (!named.parts.empty() && named.parts.back().where)
    named.parts.push_back({.step_id = ""});
  return find_step_place(link, named);
}

exit_code handle_errors(const invocation& call) {
  if (call.given.words.empty())
    return list_failed_runs(call);
  const auto named = read_nested_address(call.given.words);
  if (!named)
    return report_usage(call, named.error().message);
  const auto link = call.link();
  const auto place = place_of_errors(link, *named);
  if (!place)
    return report(call, place.error(), "tutti workflow list");
  auto failed = find_failed_jobs(link, *place);
  if (!failed)
    return report(call, failed.error(), "tutti get " + named->root.workflow_id);
  add_leaves(link, *failed);
  const auto drivers = dynamic_step_summaries(link, *place);
  const auto has_hint = !drivers.empty() || std::ranges::any_of(*failed, [](const auto& step) {
    return !step.failures.is_null();
  });
  const auto root = has_hint ? latest_run(link, named->root) : error{ec::not_found, {}};
  const auto restart_option = root ? newer_version_option(summary_or_null(link, *root)) : "";
  boost::json::array steps;
  std::string page;
  for (const auto& x : *failed) {
    steps.push_back(failed_step_json(x));
    page += failed_step_lines(x, restart_option, call.how);
  }
  boost::json::array calls;
  for (const auto& summary : drivers)
    if (const auto lines = add_failed_calls(calls, summary, call.how); !lines.empty())
      page.append(lines)
        .append("Next: tutti restart " + one_line(shell_operand(place->shown)))
        .append(" --failed" + restart_option + "\n");
  boost::json::object response{{"workflow_id", place->step.workflow_id},
                               {"workflow_instance_id", place->step.instance_id},
                               {"steps", std::move(steps)}};
  if (!calls.empty())
    response["calls"] = std::move(calls);
  print(call, response, page.empty() ? place->shown + ": no step has failed\n" : page);
  return exit_code::ok;
}

} // namespace

command errors_subcommand() {
  return {
    .name = "errors",
    .summary = "show the failures of a run, grouped by cause",
    .arguments = {"[ID [RUN [STEP]]]", 0, 3},
    .flags = {{"since", 0, "TIME", "without ID: list the runs that have failed since then"}},
    .help
    = "  Iterations of a loop that failed in the same step with the same message, ignoring\n"
      "  numbers, are one cause. A failure in Python is shown with its traceback. The failed\n"
      "  calls of a dynamic workflow are listed too, also those that its function has caught.\n",
    .examples = "  tutti run errors forecast\n"
                "  tutti run errors forecast 212 fit\n"
                "  tutti run errors 'forecast/212/regions[region=eu]/fit'\n",
    .run = handle_errors,
  };
}

} // namespace tutti::ctl
