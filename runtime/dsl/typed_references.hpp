#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/definition.hpp"

namespace tutti::dsl {

/// Sets `keep_type` on the whole references in the params of a job, and in the settings that pass
/// values to its code. A key with a type, such as `n<string>`, is left as it is.
void mark_typed_references(const node& written, model::step_type type, model::param_map& own);

} // namespace tutti::dsl
