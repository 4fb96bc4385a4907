#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/bulk_request.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_acknowledge(const invocation& call) {
  if (call.given.words.front().find('/') != std::string::npos)
    return request_bulk_action(call, "acknowledge");
  return act_on_all_runs(call, "unblock");
}

} // namespace

command acknowledge_subcommand() {
  return {
    .name = "acknowledge",
    .summary = "acknowledge the failed runs of a workflow, or one of them",
    .arguments = {"ID", 1, 1},
    .help
    = "  They leave 'tutti status', and no longer block the run strategy STRICT_SEQUENTIAL.\n",
    .examples = "  tutti workflow acknowledge backfill\n  tutti workflow acknowledge backfill/3\n",
    .run = handle_acknowledge,
  };
}

} // namespace tutti::ctl
