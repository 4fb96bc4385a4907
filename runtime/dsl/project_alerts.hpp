#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/definition.hpp"

namespace tutti::dsl {

/// The hooks that the key `alerts` of a project file stands for.
std::vector<model::step> read_project_alerts(const entry& item, const path& where, report& out);

} // namespace tutti::dsl
