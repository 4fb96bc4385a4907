#pragma once

#include "runtime/dsl/yaml_tree.hpp"

#include <string_view>

namespace tutti::dsl::strict {

/// Reports each key that the schema does not have, each scalar, list or map in the place of
/// another, and each invalid duration. Gives the valid durations their canonical spelling. The
/// readers of the keys check the remaining values.
///
/// @param definition a name in the schema, such as `retry`; empty for a whole document
void check_structure(node& value, std::string_view definition, const path& where, report& out);

} // namespace tutti::dsl::strict
