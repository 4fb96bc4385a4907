#pragma once

#include "runtime/dsl/yaml_tree.hpp"

#include <string_view>
#include <unordered_set>

namespace tutti::dsl {

/// The names that a document seems to read as params: `$name`, `${name}`, `['name']`, and the words
/// of its expressions. They point into the document.
std::unordered_set<std::string_view> mentioned_names(const node& document);

} // namespace tutti::dsl
