#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_pause(const invocation& call) {
  return is_bulk_pause(call) ? pause_matching(call, true) : pause_workflow(call, true);
}

} // namespace

command pause_subcommand() {
  return {
    .name = "pause",
    .summary = "pause a workflow, so that new runs stay queued",
    .arguments = {"[ID]", 0, 1},
    .flags = bulk_pause_flags(),
    .help = "  New runs, including triggered ones, wait in the queue until 'tutti workflow resume "
            "ID'. Runs in\n"
            "  progress continue.\n",
    .examples = "  tutti workflow pause backfill\n"
                "  tutti workflow pause --tag warehouse --dry-run\n",
    .run = handle_pause,
  };
}

} // namespace tutti::ctl
