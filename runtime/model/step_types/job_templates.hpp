#pragma once

#include "runtime/model/job_template.hpp"
#include "runtime/model/step_types/descriptor.hpp"

/// Job templates of the step types that have `make_command`. Older types keep Maestro's rules.
namespace tutti::model::step_types {

bool has_checked_settings(step_type id);

/// Checks the settings that a template supplies. Steps may supply the others.
status check_template_settings(const job_template_definition& definition);

/// Checks the settings of a step after they were merged with those of its template.
/// @pre `has_checked_settings(definition.type)`
status check_merged_settings(const step& definition, param_map merged);

/// YAML reads a map of strings as a STRING_MAP, which does not merge with a MAP. Returns `params`
/// with a MAP wherever the template has one.
param_map with_template_map_types(param_map params, const param_map& schema);

} // namespace tutti::model::step_types
