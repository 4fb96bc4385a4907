#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/termination.hpp"
#include "runtime/model/instance.hpp"

#include <string_view>

namespace tutti::engine {

/// The legal transitions of one attempt (spec 04b §3), in one place.
bool is_legal_step(model::step_status from, model::step_status to);

/// Sets a status and the time that belongs to it.
void stamp(model::step_runtime_state& state, model::step_status to, time_ms now);

/// The attempt's own timeout, which may be tried again; no order from above.
bool is_own_timeout(const terminate_run& how);

/// Rows of older releases mark the timeout of a step only by this text, so it must not change.
inline constexpr std::string_view step_timeout_reason = "The step reached its timeout.";

} // namespace tutti::engine
