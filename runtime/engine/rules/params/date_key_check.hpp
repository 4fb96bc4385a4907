#pragma once

#include "runtime/engine/messages/run_spec.hpp"

namespace tutti::engine {

/// A date key whose value is no date leaves the built-in dates at today. This fails if the
/// definition uses them.
status check_date_key(const run_spec& spec, const model::workflow& definition);

} // namespace tutti::engine
