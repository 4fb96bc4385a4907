#pragma once

#include <algorithm>
#include <cstdint>

/// A process that has no contact with the cluster runs for half of its lease, and its attempt is
/// given up after all of it. The attempt records the lease, so that both sides use the same one.
namespace tutti::job_lease {

/// The default. A member that is silent for this long also starts no jobs.
inline constexpr std::int64_t base_ms = 60'000;

inline constexpr std::int64_t member_max_ms = 120'000;

/// How long after a heartbeat the executors of a single node keep renewing their processes, which
/// then survive its restart. A cluster needs this reserve: a partitioned member still acknowledges.
inline constexpr std::int64_t single_node_renewal_ms = 18'000;

/// On a member, a lease must outlast an election, and not delay the member's removal for long.
/// `recorded_ms` is 0 before protocol 6.
constexpr std::int64_t on_member(std::int64_t recorded_ms) {
  return std::clamp(recorded_ms, base_ms, member_max_ms);
}

constexpr std::int64_t on_executor(std::int64_t recorded_ms, std::int64_t granted_ms) {
  return recorded_ms == 0 ? granted_ms : std::min(recorded_ms, granted_ms);
}

constexpr std::int64_t grace_period(std::int64_t lease_ms) {
  return lease_ms / 2;
}

/// When a process is killed after its last renewal, however long it may otherwise take to stop.
constexpr std::int64_t kill_delay(std::int64_t grace_period_ms) {
  return grace_period_ms * 4 / 3;
}

static_assert(single_node_renewal_ms + kill_delay(grace_period(base_ms)) < base_ms);

} // namespace tutti::job_lease
