#pragma once

#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// Prints the logs of all steps of a run and its iterations, merged by time, as the flags of
/// `tutti logs` say.
status print_run_log(const invocation& call, const server_link& link, const run_name& run);

} // namespace tutti::ctl
