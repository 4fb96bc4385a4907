#pragma once

#include "runtime/model/definition.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Which HTTP steps escape the values in their request. Maestro pastes them, and so do the versions
/// that were stored without the mark.
namespace tutti::model::step_types::http {

/// Fields of the param `http`. Stored in `param::meta` of definitions, and part of the API.
inline constexpr std::string_view escape_field = "escape";
/// A list of the params that `Util.urlEncode` has encoded already.
inline constexpr std::string_view encoded_field = "encoded";

/// Marks the HTTP steps whose request has references. In Maestro's formats, only hooks get the
/// mark.
/// @param outer the params of the workflow or template
void mark_escaping(std::vector<step>& steps, const std::optional<param_map>& outer, bool is_strict);

bool escapes_values(const step& definition);

/// @param reference a name as in `$name` or `$step__name`
bool is_encoded_param(const step& definition, std::string_view reference);

} // namespace tutti::model::step_types::http
