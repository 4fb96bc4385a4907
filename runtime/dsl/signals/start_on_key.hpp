#pragma once

#include "runtime/dsl/short_forms.hpp"

namespace tutti::dsl {

bool is_start_on(const node& value);

/// Converts `start_on` to a list of `signal_triggers`. @pre `is_start_on(value)`
boost::json::value read_start_on(const node& value, const path& where, const form_context& ctx);

} // namespace tutti::dsl
