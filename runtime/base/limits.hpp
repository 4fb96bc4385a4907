#pragma once

#include <cstdint>

/// The limits and defaults that options, push check and engine share. They are today's policy: none
/// of them says what an absent member of a stored struct means.
namespace tutti {

/// The limits that an operator can set. `node_options`, `model::limits` and `engine_options` derive
/// from this struct; `engine_sections.cpp` describes each member.
struct workflow_limits {
  std::int64_t steps_max = 1000;
  std::int64_t definition_max_bytes = 262'144;
  bool strict_push = true;
  std::int64_t params_max_chars = 750'000;
  std::int64_t run_params_max = 128;
  std::int64_t foreach_iterations_max = 1'000'000;
  std::int64_t foreach_concurrency_max = 1000;
  std::int64_t default_step_concurrency = 0; ///< 0 = any number
  std::int64_t queued_starts_max = 1'000'000;
  std::int64_t leaf_steps_max = 10'000'000;
  std::int64_t depth_max = 10;          ///< a child of this depth is refused
  std::int64_t signal_retention_ms = 0; ///< 0 = permanently
  /// How long the record of a key outlives its last change; 0 = permanently.
  std::int64_t partition_retention_ms = 0;

  /// Takes over the limits of another struct, and leaves the members of a derived one alone.
  void set_limits(const workflow_limits& from) { *this = from; }
};

} // namespace tutti

namespace tutti::policy {

/// The timeout of a run or a job whose definition has none.
inline constexpr std::int64_t default_timeout_ms = 10LL * 86'400'000;
inline constexpr std::int64_t timeout_max_ms = 120LL * 86'400'000;

inline constexpr std::int64_t passivate_after_ms = 60'000;

/// How one kind of failure is retried where the definition does not say.
struct retry_defaults {
  std::int64_t limit = 0;
  std::int64_t first_wait_s = 60;
  std::int64_t exponent = 2;
  std::int64_t wait_max_s = 3600;
};

inline constexpr retry_defaults error_retry{.limit = 2, .wait_max_s = 600};
inline constexpr retry_defaults platform_retry{.limit = 10};
inline constexpr retry_defaults timeout_retry{.limit = 0};

/// The most that a retry policy may ask for.
inline constexpr std::int64_t retry_limit_max = 99;
inline constexpr std::int64_t retry_wait_max_s = 86'400;

} // namespace tutti::policy
