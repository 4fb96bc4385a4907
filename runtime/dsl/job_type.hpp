#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <span>
#include <string_view>
#include <vector>

/// The built-in type of a job, and how its settings are read.
namespace tutti::dsl {

/// The names to suggest for `type`.
std::span<const std::string_view> job_type_words();

/// The types whose maps the job has. `kubernetes` beside a process type's map only selects a pod.
std::vector<const model::step_types::descriptor*> types_implied_by_maps(const node& job);

/// The built-in type that `type` names or, without `type`, that one map implies. May be null.
const model::step_types::descriptor* declared_type(const node& job);

/// Makes numbers and booleans strings where the specification expects strings.
entry as_setting(entry setting, const model::step_types::param_spec& spec);

} // namespace tutti::dsl
