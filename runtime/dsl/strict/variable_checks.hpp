#pragma once

#include "runtime/dsl/strict/variables.hpp"

namespace tutti::dsl::strict {

/// Reports the variables of code that would not get the value that their author expects.
/// @param searches_left counts down the searches through a whole script
void check_variables(const code_string& code, const param_owner& job, const job_variables& jobs,
                     std::size_t& searches_left, report& out);

} // namespace tutti::dsl::strict
