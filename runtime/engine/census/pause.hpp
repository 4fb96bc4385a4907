#pragma once

#include <string_view>

namespace tutti::engine {

/// A restore writes this row to every shard, and `resume_shard` erases it. While it exists, the
/// shard fires no timers, releases no effects and rejects new work.
inline constexpr std::string_view pause_key = "#ps";

} // namespace tutti::engine
