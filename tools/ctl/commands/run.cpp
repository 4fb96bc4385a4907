#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/run_node.hpp"
#include "tools/ctl/actions/run_start.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/kept_folders.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/run_param.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

// `tutti run`: runs a file or a workflow, on a server or on a node of its own. The parts are in
// actions/: run_request, run_node, run_start and run_wait.
namespace tutti::ctl {

namespace {

constexpr std::size_t failed_folders_max = 10;

exit_code run_on_server(invocation call, run_request& request) {
  if (const auto code = protect_production(call, request); code != exit_code::ok)
    return code;
  auto may_have_run = false;
  const auto code = start_and_wait(call, request, call.link(), nullptr, may_have_run);
  call.around.interrupts.clear();
  return code;
}

exit_code handle_run(const invocation& original) {
  auto call = original;
  call.has_own_node = needs_own_node(call); // Before the export, whose bundle depends on it.
  if (const auto ok = call.has_own_node ? unit{} : check_in_place_flags(call); !ok)
    return report_usage(call, ok.error().message);
  const auto starts_node = call.has_own_node
                           && (call.given.has("data") || names_file(call.given.words.front()));
  const auto python = starts_node ? prepare_own_python(call) : dev_python{};
  if (!python)
    return report(call, python.error());
  auto request = read_run_request(call);
  if (!request)
    return report_load_error(call, request.error());
  if (request->file() && sets_params(call.given) && request->version.empty())
    if (auto ok = take_run_params(call, *request, workflow_of(*request->file())); !ok)
      return report_usage(call, ok.error().message);
  if (!call.has_own_node)
    return run_on_server(call, *request);
  if (const auto ok = check_own_node(call, *request); !ok)
    return report(call, ok.error());
  auto may_have_run = false;
  embedded_node node;
  auto code = exit_code::server_error;
  const auto started = start_own_node(call, *request, *python, node);
  if (!started) {
    call.around.interrupts.clear();
    report(call, started.error(), "tuttid --data DIR");
  } else
    code = start_and_wait(call, *request, server_link{node.url(), call.user}, &node, may_have_run);
  call.around.interrupts.clear();
  node.stop();
  // Without a run there is nothing to look at. A run that has not ended can go on, so its folder
  // stays.
  if (!started || code == exit_code::ok || (code == exit_code::refused && !may_have_run))
    node.remove_temporary_folder();
  else if (code == exit_code::run_failed && node.temporary())
    keep_failed_folder(node.data_folder(), failed_folders_max);
  return code;
}

} // namespace

command run_command() {
  return {
    .name = "run",
    .summary = "run a file or a workflow; watch a run, or download its files",
    .arguments = {"FILE|ID", 1, 1},
    .flags
    = {{"param", 'p', "NAME=VALUE", "set a param of the run; can be repeated"},
       literal_flag,
       {"date", 0, "DATE", "run for this day, 2026-01-31, or time, 2026-01-31T06:00"},
       {"at", 0, "TIME", "start later: at 2026-01-31T06:00, in local time, or after 2h"},
       {"file", 0, "NAME=PATH", "upload a file for a file param; can be repeated"},
       {"watch", 'w', "", "show progress even if standard output is not a terminal"},
       {"wait", 0, "", "wait without showing progress"},
       {"detach", 'd', "", "start the run and return immediately"},
       {"id", 0, "TEXT", "start at most one run with this id; a repetition follows that run"},
       {"version", 0, "V", "start this version: a number, active, latest or default"},
       {"bypass-cache", 0, "", "run cached steps again, and replace their results"},
       {"trial", 0, "", "run FILE as your trial, without triggers, hooks or signals"},
       {"only", 0, "STEP", "as --trial, but run only this step; needs --from"},
       {"from", 0, "RUN", "take the inputs of --only from this run, or from latest"},
       {"in-place", 0, "", "always run the steps in this directory, on a local server"},
       {"no-in-place", 0, "", "run them in a copy, as a shared server does"},
       {"data", 0, "DIR", "start a node with this data directory for the run"},
       {"download", 0, "DIR", "save the files of the run's steps here when it has finished"}},
    .help
    = "  Pushes FILE, starts that version, and waits for the run to finish. FILE is YAML, JSON or\n"
      "  FILE.py[:NAME]; - is standard input. An unchanged FILE creates no new version. An\n"
      "  argument that is not a file is the id of a workflow on the server. On a terminal the\n"
      "  command shows live progress, what the steps print, and the files that they wrote.\n"
      "  Ctrl-C stops waiting; the run continues.\n"
      "  To run a workflow that has the name of a subcommand, write: tutti run -- ID\n"
      "  --date selects the first scheduled time of that day, in the schedule's time zone.\n"
      "  The run still starts now. --at delays it, and 'tutti workflow delayed' cancels that.\n"
      "  A trial leaves the workflow and its active version unchanged. It runs as ID.trial-USER,\n"
      "  as do its subworkflows, and is deleted after seven days. A FILE below a project file\n"
      "  tutti.yaml runs on a server as a trial, unless --env selects an environment. A trial\n"
      "  first deploys the project to your personal environment, trial-USER.\n"
      "  Any other FILE runs as a trial if its push would change a workflow with a trigger, one\n"
      "  that another user has pushed, or an existing workflow of a shared server. The triggers\n"
      "  of a new workflow stay off. Use 'tutti push' to deploy FILE. The server of 'tutti dev'\n"
      "  always takes it.\n"
      "  A VALUE takes the type of its param in the definition; write lists and maps as JSON.\n"
      "  For other names, an integer is LONG, a decimal is DOUBLE, and true and false are\n"
      "  BOOLEAN. Everything else is STRING, including 007, 3.10 and values in \"quotes\". A $\n"
      "  has no special meaning. A NAME that the workflow neither declares nor reads is an error.\n"
      "  If no server is specified and none responds at the default address, the server of\n"
      "  'tutti dev' is started for this run only, and runs the steps in this directory. It "
      "stores\n"
      "  its data in the --data directory, or in a temporary directory that is removed unless the\n"
      "  run fails. The ten newest directories of failed runs are kept, as are those that a node\n"
      "  has opened since.\n"
      "  The Python interpreter is the first of: TUTTI_PYTHON, the active virtual environment,\n"
      "  your .venv beside FILE or above it, the virtual environment of tutti itself, python3.\n",
    .examples = "  tutti run backfill.yaml\n"
                "  tutti run backfill.yaml -p from=20210101 -p 'tables=[\"a\",\"b\"]'\n"
                "  tutti run flow.py:sweep --download results\n"
                "  tutti run orders.yaml --only load --from 41\n"
                "  tutti run orders --date 2026-01-31 --detach\n",
    .run = handle_run,
    .subcommands = {watch_subcommand(), errors_subcommand(), files_subcommand()},
  };
}

} // namespace tutti::ctl
