#pragma once

#include "runtime/model/step_types/descriptor.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The settings of a step: the entries of its type's map.
namespace tutti::model::step_types {

/// Checks what is known before the step runs. @pre `type.has_settings()`
status check_settings(const descriptor& type, const step& definition);

/// Checks the evaluated map, converts its entries and adds the defaults.
/// @pre `type.has_settings()`
result<value_map> resolve_settings(const descriptor& type, const param_map& evaluated);

/// Doubles the `$` in verbatim entries, so that evaluation finds no references in them.
void escape_verbatim_settings(const descriptor& type, param_map& params);

/// The params of a definition as evaluation sees them; for code that looks for references.
param_map params_with_references(const step& definition);

/// Empty if the setting is absent.
std::string text_setting(const value_map& settings, std::string_view name);
std::vector<std::string> list_setting(const value_map& settings, std::string_view name);

} // namespace tutti::model::step_types
