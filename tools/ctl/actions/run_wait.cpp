#include "tools/ctl/actions/run_wait.hpp"

#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/run_files.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/step_log.hpp"
#include "tools/ctl/actions/step_output.hpp"
#include "tools/ctl/actions/traceback.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/api/follow.hpp"
#include "tools/ctl/api/run_result.hpp"
#include "tools/ctl/api/summary.hpp"
#include "tools/ctl/dev/changed_files.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/output/pages.hpp"
#include "tools/ctl/output/statuses.hpp"
#include "tools/ctl/output/summary_text.hpp"

namespace tutti::ctl {

namespace {

constexpr std::size_t log_lines_shown = 10;

/// Prints the traceback of a step, or else the last lines of its logs.
void say_step_output(const invocation& call, const server_link& link, const run_name& run,
                     const std::string& step_id, const std::string& label) {
  if (const auto traceback = traceback_of(link, run, step_id); !traceback.empty()) {
    call.out() << "Step " << one_line(label) << " failed:\n" << indented_lines(traceback, "  | ");
    return;
  }
  for (const auto* stream : {"stderr", "stdout"}) {
    const auto lines = last_log_lines(link, run, {step_id, "latest", stream}, log_lines_shown);
    if (lines.empty())
      continue;
    call.out() << "Last lines of " << stream << " of " << one_line(label) << ":\n";
    for (const auto& line : lines)
      call.out() << "  | " << line << "\n";
  }
}

void say_last_output(const invocation& call, const server_link& link, const run_name& run,
                     const run_progress& last) {
  if (const auto& leaf = member(last.summary, "failure"); leaf.is_object())
    return say_step_output(call, link, run_of_node(leaf), text_of(leaf, "step_id"),
                           text_of(leaf, "label"));
  for (const auto& x : last.steps)
    if (mood_of(x.status) == mood::bad && !x.loop)
      return say_step_output(call, link, run, x.id, x.id);
}

std::string returned_text(const run_result& returned, const run_name& run) {
  if (returned.is_stored())
    return "too large to show; for a preview: tutti get " + run_operands(run) + " --web";
  const auto* text = returned.value.if_string();
  return text && !text->empty() && !returned.is_text() ? one_line(*text)
                                                       : one_line(compact(returned.value));
}

/// The exit code is that of the run, so a failed download is only a warning.
void add_result(const invocation& call, const server_link& link, const run_result& returned,
                boost::json::object& summary) {
  summary["result"] = returned.value;
  if (!returned.is_stored())
    return;
  summary["result_reference"] = returned.value;
  if (auto value = download_run_result(link, returned))
    summary["result"] = *std::move(value);
  else
    call.err() << "tutti: warning: cannot download the result: " << one_line(value.error().message)
               << "\n";
}

/// On a local server, the suggested command runs the code as the user has fixed it by then.
text_lines next_commands_after(const invocation& call, const run_progress& last,
                               const embedded_node* node) {
  auto commands = next_commands(last);
  if (!commands.empty() && call.is_dev_server && newer_version_option(last.summary).empty())
    commands.back() += " --version latest";
  if (!commands.empty() && node && node->temporary())
    commands.pop_back();
  return commands;
}

void print_stopped_node(const invocation& call, const embedded_node& node) {
  call.out() << "The node of this run has stopped. To run these commands, start it again: "
             << local_server_command(call, node.data_folder()) << "\n";
  if (node.temporary())
    call.out() << "After a fix: tutti run " << printable(shell_operand(call.given.words.front()))
               << ". To restart from the failed step instead, keep 'tutti dev' running.\n";
  else
    call.out() << "Step processes that are still running are terminated unless it starts within "
                  "ten minutes.\n";
}

/// Without a progress display, a retry's backoff or a queue would look like a hang.
auto report_long_waits(const invocation& call, const server_link& link, const run_name& run) {
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds silence_min{3};
  static constexpr std::chrono::seconds check_interval{10};
  return [&, reported = std::string{},
          next_check = clock::now()](std::chrono::milliseconds silence) mutable {
    if (silence < silence_min || clock::now() < next_check)
      return;
    next_check = clock::now() + check_interval;
    const auto reason = first_reason(link, run);
    if (!reason.empty() && reason != std::exchange(reported, reason))
      call.err() << "tutti: waiting: " << with_plain_names(reason, call.how) << "\n" << std::flush;
  };
}

result<run_progress> follow_silently(const invocation& call, const server_link& link,
                                     const run_name& run, bool is_json) {
  audience listener;
  listener.see = [](const run_progress&, const json_value&) {};
  if (!call.given.has("wait") && !(call.form_named && is_json))
    listener.tick = report_long_waits(call, link, run);
  return follow(link, run, listener);
}

result<run_progress> follow_with_view(const invocation& call, const server_link& link,
                                      const run_name& run, live_view& view) {
  step_output output{call, link, run};
  audience listener;
  listener.see = [&](const run_progress& now, const json_value&) {
    view.show(with_shown_id(call, now));
    if (call.how.terminal)
      view.print(output.read_new(run_ended(now.status)));
  };
  listener.tick = [&](std::chrono::milliseconds since) {
    if (call.how.terminal)
      view.print(output.read_new(false));
    view.tick(since);
  };
  listener.explain = [&](const std::string& why) { view.explain(why); };
  listener.miss = [&](const error& why) { view.miss(why); };
  return follow(link, run, listener);
}

/// `result_text` is empty if the workflow has returned nothing.
void print_run_ending(const invocation& call, const server_link& link, const run_name& run,
                      const run_progress& last, const std::string& result_text, bool traced,
                      const embedded_node* node) {
  const auto shown = with_shown_id(call, last);
  for (const auto& x : summary_lines(shown, call.how, next_commands_after(call, shown, node)))
    call.out() << x << "\n";
  if (!call.push_warning.empty())
    call.out() << "  warning    " << one_line(call.push_warning) << "\n";
  if (!result_text.empty())
    call.out() << "  result     " << result_text << "\n";
  if (!node)
    call.out() << "  web UI     " << web_url(call, {run.workflow_id, run.instance_id, {}}) << "\n";
  if ((traced || call.how.terminal) && !call.given.has("download"))
    print_written_files(call, link, run);
  if (const auto directory = in_place_directory(call); call.how.terminal && !directory.empty())
    print_changed_files(call, directory, last.create_ms);
  if (last.status != "SUCCEEDED") {
    say_last_output(call, link, run, last);
    if (node)
      print_stopped_node(call, *node);
  }
}

} // namespace

std::string run_operands(const run_name& run) {
  return run.workflow_id + " " + std::to_string(run.instance_id);
}

exit_code wait_for_run_end(const invocation& call, const server_link& link, const run_name& run,
                           bool traced, const embedded_node* node) {
  const bool lines_asked = call.given.has("watch");
  const bool quiet = call.given.has("wait") || (!call.how.terminal && !lines_asked);
  const bool json = call.form_named ? call.json : !call.how.terminal && !lines_asked;
  live_view view{call.out(), call.how};
  auto last = quiet || json ? follow_silently(call, link, run, json)
                            : follow_with_view(call, link, run, view);
  if (!last)
    return report(call, last.error(), "tutti run watch " + run_operands(run));
  last->summary = summary_or_null(link, run);
  const auto may_return = last->status == "SUCCEEDED"
                          && (traced
                              || std::ranges::count(last->steps, "result", &step_progress::id) > 0);
  const auto returned = may_return ? read_run_result(link, run) : run_result{};
  const auto has_result = !returned.value.is_null() && (traced || !returned.type.is_null());
  if (json) {
    auto summary = summary_json(*last);
    if (has_result)
      add_result(call, link, returned, summary);
    if (!call.push_warning.empty())
      summary["push_warning"] = call.push_warning;
    call.out() << compact(summary) << "\n";
    return exit_code_of_run(last->status);
  }
  view.close();
  print_run_ending(call, link, run, *last, has_result ? returned_text(returned, run) : "", traced,
                   node);
  return exit_code_of_run(last->status);
}

} // namespace tutti::ctl
