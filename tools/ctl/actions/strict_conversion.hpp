#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>

namespace tutti::ctl {

/// Prints a YAML file in the strict format, or replaces it. A failure leaves the file unchanged.
exit_code convert_to_strict(const invocation& call, const std::string& name, bool replace);

} // namespace tutti::ctl
