#pragma once

#include "runtime/model/definition.hpp"

#include <optional>
#include <string>

namespace tutti::dsl::conversion {

/// The path of the first difference between a definition and its strict form. The spelling of
/// durations, the text of code and the variables that were added for that code are no differences.
std::optional<std::string> first_difference(const model::workflow_create_request& original,
                                            const model::workflow_create_request& converted);

} // namespace tutti::dsl::conversion
