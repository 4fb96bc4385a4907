#pragma once

#include "runtime/dsl/short_forms.hpp"

namespace tutti::dsl {

/// Converts `start_on` to a list of `signal_triggers`. @pre `is_signal_map(value)`
boost::json::value read_start_on(const node& value, const path& where, const form_context& ctx);

} // namespace tutti::dsl
