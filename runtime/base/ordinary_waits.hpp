#pragma once

#include <cstdint>

/// After these times, a wait is a stall, both in `attention` and in the metrics.
namespace tutti {

inline constexpr std::int64_t ordinary_worker_wait_ms = 60'000;
/// For a job that no node can run. An autoscaler may have to start a machine.
inline constexpr std::int64_t ordinary_node_wait_ms = 300'000;

} // namespace tutti
