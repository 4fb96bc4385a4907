#pragma once

#include "runtime/base/error.hpp"
#include "runtime/dsl/conversion/source_editor.hpp"
#include "runtime/dsl/strict/variables.hpp"

#include <vector>

namespace tutti::dsl::conversion {

/// The edits that make code of Maestro's format do the same in the strict format: `$$` becomes
/// `$`, and references become variables. Fails unless each variable is known to have the effect of
/// the pasted value. `warnings` gets the references whose values the file does not show.
///
/// @pre `value_declarations` has declared the params of the job and its parents
result<std::vector<text_edit>> strict_code_edits(const strict::code_string& code,
                                                 const strict::param_owner& job,
                                                 const strict::job_variables& jobs,
                                                 report& warnings);

} // namespace tutti::dsl::conversion
