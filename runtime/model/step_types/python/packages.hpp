#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <vector>

namespace tutti::model::step_types::python {

/// Accepts only `NAME==VERSION` and `NAME[EXTRAS]==VERSION`. With a range, nodes and cached results
/// could have different versions for the same definition.
status check_packages(const std::vector<std::string>& packages);

} // namespace tutti::model::step_types::python
