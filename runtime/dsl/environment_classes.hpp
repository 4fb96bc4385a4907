#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/environments/classes.hpp"

namespace tutti::dsl {

/// Reads the key `environments` of a project file. The order in the file does not change the
/// result.
std::vector<model::environment_class> read_environment_classes(const entry& item, const path& where,
                                                               report& out);

} // namespace tutti::dsl
