#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>
#include <vector>

namespace tutti::ctl {

/// The program, without its name as the first argument.
exit_code run_tutti(const std::vector<std::string>& texts, surroundings& around);

} // namespace tutti::ctl
