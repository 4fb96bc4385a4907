#pragma once

#include <string_view>

namespace tutti::engine::rows {

/// The tables whose keys are written at most once, by every release: active runs, the outbox and
/// queued runs. The store erases their rows without a tombstone, so a row that was written twice
/// could come back. Timers and pending messages use keys again, and must not be listed.
inline constexpr std::string_view write_once_tables = "AOQ";

} // namespace tutti::engine::rows
