#pragma once

#include "actors/node/threads/call_pool.hpp"
#include "runtime/params/slow_lane.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>

namespace tutti::actors {

/// The slow lane of a process: threads that get what others leave of the processors. They come in
/// levels: work that needs more time than one level gives begins anew at the next, so that it never
/// holds up for long what needs less. Ended from outside, everything in it ends within
/// milliseconds.
class slow_threads {
public:
  slow_threads();
  slow_threads(const slow_threads&) = delete;
  slow_threads& operator=(const slow_threads&) = delete;
  ~slow_threads();

  /// Lives as long as this.
  std::shared_ptr<const params::slow_lane> lane() const { return lane_; }

  /// Work that runs finds its time up; it, what waits and what comes later are dropped.
  void stop();

private:
  static constexpr std::size_t level_count = 3;

  void attempt(params::slow_work work, std::size_t level);

  std::atomic<bool> stopping_{false};
  std::shared_ptr<const params::slow_lane> lane_;
  std::array<call_pool, level_count> levels_; ///< last: they end first
};

} // namespace tutti::actors
