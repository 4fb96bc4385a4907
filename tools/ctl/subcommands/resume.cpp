#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_resume(const invocation& call) {
  if (!is_bulk_pause(call))
    return pause_workflow(call, false);
  if (call.given.has("discard-queued"))
    return report_usage(call, "--discard-queued requires one workflow ID, without filters");
  return pause_matching(call, false);
}

} // namespace

command resume_subcommand() {
  auto flags = bulk_pause_flags();
  flags.push_back({"discard-queued", 0, "", "stop the queued runs instead of starting them"});
  return {
    .name = "resume",
    .summary = "resume a paused workflow, and start its queued runs",
    .arguments = {"[ID]", 0, 1},
    .flags = std::move(flags),
    .help = "  For a step that waits at a breakpoint, use 'tutti step resume'.\n",
    .examples = "  tutti workflow resume backfill\n"
                "  tutti workflow resume --tag warehouse\n",
    .run = handle_resume,
  };
}

} // namespace tutti::ctl
