#pragma once

#include "tools/ctl/address.hpp"
#include "tools/ctl/verb.hpp"

#include <string>
#include <string_view>

/// Actions on one step of an instance, and what `resume` shares with `pause`.
namespace tutti::ctl {

/// `stop`, `kill` or `skip`. Waits until the step has ended, for the server's time.
exit_code end_step(const invocation& call, std::string_view action, const address& step);

exit_code restart_step(const invocation& call, const address& step);

/// Holds the queue of the workflow that is named first, or lets it go.
exit_code pause_workflow(const invocation& call, bool paused);

} // namespace tutti::ctl
