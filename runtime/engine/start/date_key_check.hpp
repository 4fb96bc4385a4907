#pragma once

#include "runtime/engine/messages/run_spec.hpp"

namespace tutti::engine {

/// A date key whose value is no date leaves the built-in dates at today. If the definition uses
/// them, the run gets a warning. It is rejected if a Copy step would store them in its rows.
status check_date_key(run_spec& spec, const model::workflow& definition);

} // namespace tutti::engine
