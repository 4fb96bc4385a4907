#pragma once

#include "runtime/dsl/yaml_tree.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::dsl {

/// Puts `line N, column M: ` before sentences of the validation, which know a definition but not
/// its text: where they name a member (`workflow.steps[0].timeout …`) or a step (`step [a] …`, a
/// cycle `a -> b -> a`) that the document has. Others stay as they are, and so does everything if
/// the document cannot be read.
std::vector<std::string> with_places(std::string_view yaml, std::vector<std::string> sentences);

/// The same as structures, in which an unknown position is 0.
std::vector<mistake> locate(std::string_view yaml, std::vector<std::string> sentences);

/// Where a path such as `backoff.type` or `[1].cron` leads from `x`, as far as it exists.
place place_in(const node& x, std::string_view json_path);

} // namespace tutti::dsl
