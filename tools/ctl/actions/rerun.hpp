#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>

namespace tutti::ctl {

/// Plans or creates the bulk action `rerun`. `stale_target` is the route `stale-runs` with the same
/// focus and range, whose runs are part of the JSON output.
exit_code request_rerun(const invocation& call, const std::string& focus,
                        const std::string& stale_target);

} // namespace tutti::ctl
