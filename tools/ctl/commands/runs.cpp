#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/summary_text.hpp"

// `tutti runs`: lists and searches runs. `--late` and `--failed` lead to lists with columns of
// their own, and the server applies all other filters. Previews and connection tests are runs too,
// and the table of all workflows hides them.
namespace tutti::ctl {

namespace {

list_row runs_row(const json_value& x) {
  const auto start = number_of(x, "start_time");
  const auto end = number_of(x, "end_time");
  const auto elapsed_ms = (end == 0 ? wall_clock_ms() : end) - start;
  const auto& timing = member(x, "timing");
  auto message = cause_cell(x);
  if (const auto backfill = text_of(x, "backfill_id"); !backfill.empty())
    message = "backfill " + backfill + (message.empty() ? "" : "; " + message);
  return {text_of(x, "status"),
          run_label(x),
          text_of(x, "workflow_version_id"),
          logical_time_text(x),
          time_cell(x, "create_time"),
          start == 0
            ? "-"
            : duration_text(timing.is_null() ? elapsed_ms : number_of(timing, "worked_ms")),
          timing.is_null() ? "" : duration_text(number_of(timing, "waited_ms")),
          with_failed_hooks(std::move(message), x)};
}

list_row late_row(const json_value& x) {
  auto why = cause_cell(x);
  if (text_of(x, "late") == "due")
    why = "was due at " + time_cell(x, "due_time") + (why.empty() ? "" : "; " + why);
  else if (text_of(x, "late") == "start" && number_of(x, "start_time") != 0)
    why = "started at " + time_cell(x, "start_time");
  return {text_of(x, "status"), run_label(x), duration_text(number_of(x, "late_ms")),
          run_labels(x, "ahead"), why};
}

exit_code list_late_runs(const invocation& call) {
  return show_list(call, "late",
                   {{"STATUS", "RUN", "LATE BY", "AHEAD", "WHY"}, late_row, "No run is late."});
}

exit_code handle_runs(const invocation& call) {
  const auto& args = call.given;
  if (args.has("active") + args.has("failed") + args.has("late") + args.has("status") > 1)
    return report_usage(call, "specify only one of --active, --failed, --late and --status");
  if (args.has("late"))
    return list_late_runs(call);
  if (args.has("by"))
    return report_usage(call, "--by requires --late");
  if (args.has("failed"))
    return list_failed_runs(call);
  std::string target = args.has("active") ? "runs?status=running,queued" : "runs";
  if (!call.json && args.words.empty())
    target += args.has("active") ? "&hide_previews=true" : "?hide_previews=true";
  return show_list(call, target,
                   {.head = {"STATUS", "RUN", "VERSION", "DATE", "CREATED", "TIME", "WAITED",
                             "MESSAGE"},
                    .row = runs_row,
                    .when_empty = "No run matches."});
}

} // namespace

command runs_command() {
  return {
    .name = "runs",
    .summary = "list and search runs: all, active, failed or late",
    .arguments = {"[ID]", 0, 1},
    .flags = run_list_flags(
      {{"active", 0, "", "only queued and running runs"},
       {"failed", 0, "", "failed or timed out; by default in the last 24 hours"},
       {"late", 0, "", "started late, queued or overdue, with what delayed them"},
       {"by", 0, "DURATION", "with --late: by at least this; 1s by default"},
       {"status", 0, "LIST", "queued, running, succeeded, failed, timed_out, stopped"},
       {"param", 'p', "NAME=VALUE", "with this parameter value; repeat it to require several"},
       {"date", 0, "DATE", "with this run date: 2026-12-03"},
       {"trigger", 0, "LIST", "manual, schedule, signal, backfill, subworkflow, restart"},
       {"error", 0, "WORDS", "failed with all these words in the step ID or the error message"}}),
    .examples = "  tutti runs backfill\n  tutti runs --failed --project sales --since 7d\n"
                "  tutti runs --param region=eu --date 2026-12-03\n"
                "  tutti runs --error 'connection refused' --trigger schedule\n",
    .run = handle_runs,
  };
}

} // namespace tutti::ctl
