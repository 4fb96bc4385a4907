#pragma once

#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// Prints the warnings about `params`, each after `prefix`.
void print_param_warnings(const invocation& call, const boost::json::object& params,
                          const std::string& prefix);

} // namespace tutti::ctl
