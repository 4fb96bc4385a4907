#pragma once

#include "tools/ctl/locate.hpp"
#include "tools/ctl/verb.hpp"

namespace tutti::ctl {

/// Restarts an instance, or its step, as the flags of `tutti restart` say. If a newer version
/// exists than the one that runs, it says so on standard error. @pre `target` has the number of its
/// instance
result<json_value> send_restart(const invocation& call, const address& target);

} // namespace tutti::ctl
