#pragma once

#include "runtime/access/right.hpp"
#include "runtime/base/error.hpp"

#include <functional>
#include <string>

namespace tutti::access {

/// A class may give an environment the connections that its project or the environment may use.
status require_class_connection(
  const std::string& environment, const std::string& connection,
  const std::function<status(const std::string& user, const right&)>& require_of_user);

} // namespace tutti::access
