#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace tutti::ctl {

/// Limits the rate of a loop of requests. It does not delay a request that follows a long wait on
/// the server, and backs off if the server responds immediately.
class request_pacer {
public:
  explicit request_pacer(std::chrono::milliseconds interval_max) : interval_max_(interval_max) {}

  /// Call it before each request. The first call does not sleep.
  void wait_for_turn();

private:
  std::chrono::milliseconds interval_max_;
  std::chrono::milliseconds interval_{0};
  std::chrono::steady_clock::time_point last_turn_;
};

/// Makes a request a long poll. @pre `path` has no query
inline std::string with_wait(const std::string& path, std::int64_t wait_ms) {
  return path + "?wait_ms=" + std::to_string(wait_ms);
}

} // namespace tutti::ctl
