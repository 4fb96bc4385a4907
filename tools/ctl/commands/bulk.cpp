#include "tools/ctl/actions/bulk.hpp"

#include "tools/ctl/actions/bulk_request.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/api/bulk_actions.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/bulk_pages.hpp"

#include <cstdint>
#include <utility>

// Declares `tutti bulk`, which restarts, stops or acknowledges many runs, or pauses many workflows.
// The server stores such an action and continues it without the client, so there are also
// subcommands to list, follow and cancel one. actions/bulk_request.cpp builds the request, and
// actions/bulk.cpp prints the result.
namespace tutti::ctl {

namespace {

constexpr flag bulk_wait_flag{"wait", 0, "", "wait until all items are finished"};

list_row bulk_action_row(const json_value& action) {
  return {text_of(action, "status"), text_of(action, "bulk_action_id"), text_of(action, "action"),
          text_of(action, "author"), time_cell(action, "create_time"),  bulk_counts_text(action)};
}

exit_code list_bulk_actions(const invocation& call) {
  return show_list(call,
                   call.given.has("in-progress") ? "bulk-actions?in_progress=true" : "bulk-actions",
                   {{"STATUS", "NUMBER", "ACTION", "AUTHOR", "CREATED", "ITEMS"},
                    bulk_action_row,
                    "No bulk actions."});
}

exit_code show_bulk_action(const invocation& call) {
  auto action = call.link().get(bulk_action_route(call.given.words.front()));
  return action ? print_bulk_action(call, std::move(*action), false)
                : report(call, action.error(), "tutti bulk list");
}

exit_code cancel_bulk_items(const invocation& call) {
  auto action = call.link().send_again(
    "POST", bulk_action_route(call.given.words.front()) + "/actions/cancel", {}, {});
  return action ? print_bulk_action(call, std::move(*action), false)
                : report(call, action.error(), "tutti bulk list");
}

exit_code handle_bulk_request(const invocation& call) {
  return request_bulk_action(call, call.command_name.substr(call.command_name.rfind(' ') + 1));
}

std::vector<flag> bulk_request_flags(std::vector<flag> flags) {
  flags.push_back({"dry-run", 0, "", "show the plan and change nothing"});
  flags.push_back({"plan", 0, "ID", "apply this plan, or fail if it is outdated"});
  flags.push_back(bulk_wait_flag);
  return flags;
}

command bulk_run_command(std::string_view name, std::string_view summary, std::vector<flag> flags) {
  flags.push_back({"workflow", 0, "ID", "only runs of this workflow"});
  flags = with_filter_flags(std::move(flags));
  flags.push_back({"all", 'a', "", "runs of all workflows"});
  flags.push_back({"yes", 'y', "", "with filters: act on the runs that match now"});
  return {.name = name,
          .summary = summary,
          .arguments = {"[RUN...]", 0, SIZE_MAX},
          .flags = bulk_request_flags(std::move(flags)),
          .run = handle_bulk_request};
}

command bulk_workflow_command(std::string_view name, std::string_view summary) {
  return {.name = name,
          .summary = summary,
          .arguments = {"ID...", 1, SIZE_MAX},
          .flags = bulk_request_flags({}),
          .run = handle_bulk_request};
}

} // namespace

command bulk_command() {
  const flag since{"since", 0, "TIME", "failed since: 12h, 2026-12-03; 24h by default"};
  const flag until{"until", 0, "TIME", "failed before"};
  const flag version{"version", 0, "V", "use this version: a number, latest, active or default"};
  const flag keep{"keep", 0, "STEP",
                  "keep this finished step although it is outdated; can be repeated"};
  return {
    .name = "bulk",
    .summary = "restart, stop or acknowledge many runs, and follow the result",
    .help
    = "  The server stores the action, and continues it if you close the terminal. RUN is\n"
      "  written as orders/7 or orders/7.2. With filters in place of runs, the command only shows\n"
      "  the plan, unless you add --plan or --yes. The exit code is 1 if an item has failed,\n"
      "  or if a run that you name is not restarted.\n",
    .examples = "  tutti bulk restart orders/12 orders/13 --version active\n"
                "  tutti bulk restart --tag warehouse --since 6h\n"
                "  tutti bulk show 4 --wait\n",
    .subcommands
    = {{.name = "list",
        .summary = "list bulk actions, the newest first",
        .flags
        = {{"in-progress", 0, "", "only unfinished actions"}, list_size_flag, list_after_flag},
        .run = list_bulk_actions},
       {.name = "show",
        .summary = "show the result of each item",
        .arguments = {"NUMBER", 1, 1},
        .flags = {bulk_wait_flag},
        .run = show_bulk_action},
       {.name = "cancel",
        .summary = "cancel the items that have not been applied",
        .arguments = {"NUMBER", 1, 1},
        .run = cancel_bulk_items},
       bulk_run_command("restart", "restart failed runs without stopping others",
                        {version, keep, since, until}),
       bulk_run_command("stop", "stop queued and running runs gracefully", {}),
       bulk_run_command("kill", "end queued and running runs as failed", {}),
       bulk_run_command("acknowledge", "remove failures from 'tutti status'", {since, until}),
       bulk_workflow_command("pause", "pause the listed workflows"),
       bulk_workflow_command("resume", "resume the listed workflows")},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
