#pragma once

#include "runtime/model/definition.hpp"

/// The defaults that a push writes into a definition as ordinary settings. The engine takes an
/// absent setting for false, so a stored version keeps its meaning when a default changes.
namespace tutti::model {

struct job_template_definition;

/// Adds the settings that the definition leaves open. They concern only what Maestro lacks, so a
/// definition of Maestro's stays as it is, unless it `is_strict`: marked with the key `tutti`.
void add_push_defaults(workflow& definition, bool is_strict);

void add_push_defaults(job_template_definition& definition);

/// The same for a step that uses a template in Maestro's form, whose settings take precedence.
void add_push_defaults(step& user, const param_map& template_params);

} // namespace tutti::model
