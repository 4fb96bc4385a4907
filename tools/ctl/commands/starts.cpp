#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

list_row starts_row(const json_value& x) {
  const auto& by = member(x, "trigger");
  const auto every = text_of(by, "interval");
  return {time_cell(x, "time"), text_of(x, "workflow_id"), text_of(x, "owner"),
          (every.empty() ? text_of(by, "cron") + text_of(by, "expression") : "every " + every) + " "
            + text_of(by, "timezone") + (text_of(x, "paused") == "true" ? " (paused)" : "")};
}

exit_code handle_starts(const invocation& call) {
  return show_list(
    call, "starts", "starts",
    {{"TIME", "WORKFLOW", "OWNER", "TRIGGER"}, starts_row, "No start is scheduled in that time."});
}

} // namespace

command starts_command() {
  return {
    .name = "starts",
    .group = command_group::monitor,
    .summary = "list upcoming scheduled runs",
    .arguments = {"[ID]", 0, 1},
    .flags
    = with_filter_flags({{"until", 0, "TIME", "2h or 2026-12-03; 24h by default"}, list_size_flag}),
    .examples = "  tutti starts --until 1h\n",
    .run = handle_starts,
  };
}

} // namespace tutti::ctl
