#pragma once

#include "runtime/dsl/strict/owners.hpp"

namespace tutti::dsl::strict {

/// Reports the keys of a workflow or job that would have no effect, or not the one that they seem
/// to have. @pre the params of the owner and its parents are declared
void check_effects(const param_owner& owner, const reading& in);

/// `extra_info` shares its place in the request with the other root keys.
void check_extra_info(const node& document, report& out);

} // namespace tutti::dsl::strict
