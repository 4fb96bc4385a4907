#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>

namespace tutti::ctl {

/// Plans or creates the bulk action `rerun`.
exit_code request_rerun(const invocation& call, const std::string& focus);

} // namespace tutti::ctl
