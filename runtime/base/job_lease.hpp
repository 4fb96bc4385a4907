#pragma once

#include <algorithm>
#include <cstdint>

/// A process that has no contact with the cluster runs for half of its lease, and its attempt is
/// given up after all of it. The attempt records the lease, so that both sides use the same one.
namespace tutti::job_lease {

inline constexpr std::int64_t default_ms = 120'000;

/// The default before protocol 6. A member that is silent for this long also starts no jobs.
inline constexpr std::int64_t base_ms = 60'000;

/// On a member, a lease must outlast an election, and not delay the member's removal for long.
/// `recorded_ms` is 0 before protocol 6.
constexpr std::int64_t on_member(std::int64_t recorded_ms) {
  return std::clamp(recorded_ms, base_ms, default_ms);
}

/// What a member grants to its executors. An older leader would not wait for the longer default.
constexpr std::int64_t granted(std::int64_t configured_ms, bool has_older_members) {
  return has_older_members && configured_ms == default_ms ? base_ms : configured_ms;
}

constexpr std::int64_t on_executor(std::int64_t recorded_ms, std::int64_t granted_ms) {
  return recorded_ms == 0 ? granted_ms : std::min(recorded_ms, granted_ms);
}

constexpr std::int64_t grace_period(std::int64_t lease_ms) {
  return lease_ms / 2;
}

} // namespace tutti::job_lease
