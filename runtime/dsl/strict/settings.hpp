#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <array>
#include <optional>
#include <string_view>
#include <vector>

/// The keys of the strict format that are stored as params, such as `script` and `priority`.
namespace tutti::dsl::strict {

using setting_list = std::vector<const model::step_types::param_spec*>;

/// Marks a property of the schema that can be written as `"!name"`.
inline constexpr std::string_view expression_keyword = "x-expression";

/// A map under `params` whose `type` is one of these is a param in the long form.
inline constexpr std::array<std::string_view, 10> long_param_types{
  "STRING",     "LONG",         "DOUBLE",        "BOOLEAN",    "STRING_ARRAY",
  "LONG_ARRAY", "DOUBLE_ARRAY", "BOOLEAN_ARRAY", "STRING_MAP", "MAP"};

/// Of the workflow (no kind) or a kind of job, for all step types together.
setting_list all_settings(std::optional<model::step_kind> kind);

/// @param type of a plain job; null if only a server knows it, which allows all settings
setting_list settings_of(std::optional<model::step_kind> kind,
                         const model::step_types::descriptor* type);

const model::step_types::param_spec* find_setting(const setting_list& settings,
                                                  std::string_view name);

/// Code is never computed, and a map with fixed keys is computed entry by entry.
bool accepts_expression(const model::step_types::param_spec& spec);

/// `x` of `"!x<long>(constant)"`.
std::string_view name_in_key(std::string_view key);

/// Also true if the key `type` is misspelled, so that this is reported.
bool is_long_param(const entry& param);

} // namespace tutti::dsl::strict
