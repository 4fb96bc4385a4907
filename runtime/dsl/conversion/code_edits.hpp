#pragma once

#include "runtime/base/error.hpp"
#include "runtime/dsl/conversion/source_editor.hpp"
#include "runtime/dsl/strict/variables.hpp"

#include <vector>

namespace tutti::dsl::conversion {

/// The edits that make code of Maestro's format do the same in the strict format: `$$` becomes
/// `$`, and references become variables. Fails if a variable could have another effect than the
/// pasted value.
///
/// @pre the params of the job and its parents are declared
result<std::vector<text_edit>> strict_code_edits(const strict::code_string& code,
                                                 const strict::param_owner& job,
                                                 const strict::job_variables& jobs);

} // namespace tutti::dsl::conversion
