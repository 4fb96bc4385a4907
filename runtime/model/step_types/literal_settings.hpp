#pragma once

#include "runtime/model/definition.hpp"

#include <optional>
#include <string_view>

namespace tutti::model::step_types {

/// The entries of the param `map` as they are known before the step runs. An expression, or a
/// string with a reference, is null. Nothing if the param is absent or is not a literal map.
std::optional<value_map> literal_settings(const step& definition, std::string_view map);

} // namespace tutti::model::step_types
