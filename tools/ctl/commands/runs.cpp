#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

list_row runs_row(const json_value& x) {
  const auto start = number_of(x, "start_time");
  const auto end = number_of(x, "end_time");
  auto message = cause_cell(x);
  if (const auto backfill = text_of(x, "backfill_id"); !backfill.empty())
    message = "backfill " + backfill + (message.empty() ? "" : "; " + message);
  return {text_of(x, "status"),
          run_label(x),
          text_of(x, "workflow_version_id"),
          time_cell(x, "create_time"),
          start == 0 ? "-" : duration_text((end == 0 ? wall_clock_ms() : end) - start),
          with_failed_hooks(std::move(message), x)};
}

exit_code handle_runs(const invocation& call) {
  std::string target = "runs";
  for (const std::string_view name : {"param", "date", "trigger", "error"})
    for (const auto& value : call.given.all(name)) {
      if (value.empty())
        return report_usage(call.err(), "runs", "--" + std::string{name} + " needs a value");
      target.append(target == "runs" ? "?" : "&").append(name).append("=");
      target.append(client::percent_encode(value));
    }
  return show_list(
    call, "runs", std::move(target),
    {{"STATUS", "RUN", "VERSION", "CREATED", "TIME", "MESSAGE"}, runs_row, "No run matches."});
}

} // namespace

command runs_command() {
  return {
    .name = "runs",
    .group = command_group::inspect,
    .summary = "list or search the runs of one workflow or of all",
    .arguments = {"[ID]", 0, 1},
    .flags = run_list_flags(
      {{"status", 0, "LIST", "queued, running, succeeded, failed, timed_out, stopped"},
       {"param", 'p', "NAME=VALUE", "with this parameter value; repeat it to require several"},
       {"date", 0, "DATE", "with this run date: 2026-12-03"},
       {"trigger", 0, "LIST", "manual, schedule, signal, backfill, subworkflow, restart"},
       {"error", 0, "WORDS", "failed with all these words in the step ID or the error message"}}),
    .examples = "  tutti runs backfill\n  tutti runs --status failed,stopped --since 7d\n"
                "  tutti runs --param region=eu --date 2026-12-03\n"
                "  tutti runs --error 'connection refused' --trigger schedule\n",
    .run = handle_runs,
  };
}

} // namespace tutti::ctl
