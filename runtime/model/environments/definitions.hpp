#pragma once

#include "runtime/model/connections/connection.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/model/sources/source.hpp"

#include <functional>

/// Gives a definition, and what it refers to, the names of an environment. Each function changes
/// nothing for production, or when it is called again.
///
/// This keeps permission checks, lineage and partition records right. Isolation does not depend on
/// it, because names are mapped again where they are used.
namespace tutti::model {

/// Whether the environment has its own job template with this plain name.
using own_template_test = std::function<bool(const std::string& job_type)>;

/// Fails if the ID gets too long.
status place_in_environment(std::string_view environment, workflow& definition,
                            const own_template_test& has_template);

void place_in_environment(std::string_view environment, job_template_definition& definition,
                          const own_template_test& has_template);

status place_in_environment(std::string_view environment, connection& definition);

status place_in_environment(std::string_view environment, source& definition);

/// The reverse: gives a stored definition of the environment the names that users write.
void take_from_environment(std::string_view environment, workflow& definition);

void take_from_environment(std::string_view environment, job_template_definition& definition);

} // namespace tutti::model
