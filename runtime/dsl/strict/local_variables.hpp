#pragma once

#include "runtime/dsl/yaml_tree.hpp"

#include <string>
#include <string_view>

/// In SEL, `int j = 0` makes `j` another name of that literal, so `j += 1` changes the literal, and
/// an inner loop runs only once. `int a = b` ties `a` to `b` in the same way. The strict format
/// gives such a variable a value of its own, as Java does.
namespace tutti::dsl::strict {

/// Whether the value of this key is an expression, or has one, as a transition does.
bool holds_expression(std::string_view key);

/// Turns `int j = 0` into `int j = 0 + 0` where the difference can show.
std::string with_own_variables(std::string_view expression);

/// The same for all expressions of a workflow.
void separate_local_variables(node& tree, std::string_view key = {});

} // namespace tutti::dsl::strict
