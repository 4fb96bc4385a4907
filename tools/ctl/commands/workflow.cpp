#include "config/options/values.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/delayed_starts.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/usages.hpp"
#include "tools/ctl/actions/version_files.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/actions/workflow_versions.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

// `tutti workflow`. Its subcommands for versions are in actions/workflow_versions.cpp.
namespace tutti::ctl {

namespace {

exit_code handle_workflow_list(const invocation& call) {
  const auto number = call.given.has("number") ? call.given.text("number") : "20";
  const auto count = config::read_integer(number, {1, 200});
  if (!count)
    return report_usage(call, "-n " + number + ": " + count.error().message);
  const auto page = [&](const json_value& list) {
    if (elements_of(list, "elements").empty() && !with_filters(call, {}).empty())
      return "Nothing matches.\n" + more_text(list);
    return workflows_page(list, call.how)
           + (call.how.terminal || call.is_dev_server ? environment_triggers_note(call) : "");
  };
  const auto target = with_filters(call, "/api/v3/workflows");
  return show(call, get_list(call.link(), target, *count, call.given.text("after")), page, "");
}

exit_code handle_workflow_show(const invocation& call) {
  auto with_version = call;
  if (!call.given.has("version"))
    with_version.given.flags["version"] = {"default"};
  return run_as("get", with_version);
}

command workflow_files_verb() {
  return {.name = "files",
          .summary = "list the files of a version, or print one",
          .arguments = {"ID [PATH]", 1, 2},
          .flags = {{"version", 0, "V", "use this version: a number, active, latest or default"},
                    {"match", 0, "TEXT", "list only the paths that contain TEXT"}},
          .run = show_version_files};
}

command workflow_diff_verb() {
  return {.name = "diff",
          .summary = "show how the files of two versions differ",
          .arguments = {"ID [FROM [TO]]", 1, 3},
          .flags = {{"path", 0, "PATH", "compare only this file or directory"},
                    {"definitions", 0, "", "compare the stored definitions instead"}},
          .help = "  By default, TO is the latest version, and FROM the one before it.\n",
          .run = show_version_diff};
}

std::vector<command> workflow_verbs() {
  return {
    {.name = "list",
     .summary = "list workflows",
     .flags = with_filter_flags(
       {{"status", 0, "LIST", "off, paused, disabled, or that of the last run: failed, ..."},
        {"number", 'n', "N", "show at most N, 1 to 200; 20 by default"},
        list_after_flag}),
     .run = handle_workflow_list},
    {.name = "show",
     .summary = "show the parameters, step graph and triggers of a workflow",
     .arguments = {"ID", 1, 1},
     .flags = {{"version", 0, "V", "show this version: a number, active, latest or default"},
               {"source", 0, "", "print the file that was pushed"},
               web_flag},
     .run = handle_workflow_show},
    {.name = "versions",
     .summary = "list the versions of a workflow",
     .arguments = {"ID", 1, 1},
     .flags = {list_size_flag, list_after_flag},
     .run = list_workflow_versions},
    workflow_files_verb(),
    workflow_diff_verb(),
    {.name = "rollback",
     .summary = "use an earlier version for new runs",
     .arguments = {"ID [VERSION]", 1, 2},
     .flags = {{"to", 0, "VERSION", "the same as the argument VERSION"}},
     .help
     = "  The default is the version before the active one. Properties such as the owner do not\n"
       "  change. For a whole project, use 'tutti deployment rollback'.\n",
     .run = roll_back_workflow},
    {.name = "delete",
     .summary = "permanently delete a workflow with its versions and runs",
     .arguments = {"ID", 1, 1},
     .flags = {{"yes", 'y', "", "do not ask on a terminal"}},
     .run = delete_workflow},
    {.name = "disable",
     .summary = "turn off the schedule and the other triggers of a workflow",
     .arguments = {"ID", 1, 1},
     .help
     = "  Scheduled times are skipped; 'tutti workflow pause' queues them instead. Unfinished "
       "runs\n"
       "  continue, and manual runs use the latest version. Pushing the file enables the workflow\n"
       "  again; deploying its project does not.\n",
     .run = disable_workflow},
    {.name = "enable",
     .summary = "turn the triggers of a workflow on again, or turn on many workflows",
     .arguments = {"[ID [VERSION]]", 0, 2},
     .flags = bulk_pause_flags(),
     .help
     = "  The default is the version that was active last. With filters or --all, it turns on\n"
       "  each workflow that is off, and so also resumes the paused ones.\n",
     .run = enable_workflow},
    {.name = "delayed",
     .summary = "list or cancel the starts that wait for the time of 'tutti run --at'",
     .arguments = {"ID", 1, 1},
     .flags = {{"cancel", 0, "START", "cancel this start: its ID in the list, or its --id"}},
     .run = list_or_cancel_delayed_starts},
    usages_subcommand("list the workflows that call a workflow"),
    pause_subcommand(),
    resume_subcommand(),
    acknowledge_subcommand(),
    upcoming_subcommand(),
    convert_subcommand(),
    schema_subcommand(),
  };
}

} // namespace

command workflow_command() {
  return {
    .name = "workflow",
    .summary = "list, pause, disable, roll back, delete and import workflows",
    .examples = "  tutti workflow list --project sales\n"
                "  tutti workflow pause orders\n"
                "  tutti workflow diff orders 3 5\n"
                "  tutti workflow rollback orders\n",
    .subcommands = workflow_verbs(),
  };
}

} // namespace tutti::ctl
