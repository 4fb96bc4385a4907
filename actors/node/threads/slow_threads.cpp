#include "actors/node/threads/slow_threads.hpp"

#include "runtime/base/log.hpp"

#include <chrono>
#include <ctime>
#include <exception>
#include <utility>

namespace tutti::actors {

namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

/// On a thread that serves others, these wait for so long.
constexpr auto short_time = 5ms;

constexpr auto threads_per_level = 2;

struct level {
  /// Of processor time, as the threads may have to wait for a processor.
  std::chrono::milliseconds time;
  int niceness;
};

/// Each attempt has ten times as long as the one before, so those before cost a tenth. The last one
/// has several times what the limits let a single expression take.
constexpr std::array levels{level{50ms, 5}, level{500ms, 10}, level{30s, 15}};

std::chrono::nanoseconds thread_time() {
  timespec t{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
  return std::chrono::seconds{t.tv_sec} + std::chrono::nanoseconds{t.tv_nsec};
}

} // namespace

slow_threads::slow_threads()
  : levels_{call_pool{threads_per_level, levels[0].niceness},
            call_pool{threads_per_level, levels[1].niceness},
            call_pool{threads_per_level, levels[2].niceness}} {
  static_assert(levels.size() == level_count);
  params::slow_lane lane;
  // Who only waited, for the disk or a processor, is not slow: once the time on the wall is up, as
  // much of the processor's may still be used. That clock costs more, so it is not asked before.
  lane.short_time = [] {
    return [end = clock::now() + short_time, work_end = std::chrono::nanoseconds{0}]() mutable {
      if (clock::now() <= end)
        return false;
      if (work_end.count() == 0)
        work_end = thread_time() + short_time;
      return thread_time() > work_end;
    };
  };
  lane.run = [this](params::slow_work work) { attempt(std::move(work), 0); };
  lane_ = std::make_shared<const params::slow_lane>(std::move(lane));
}

slow_threads::~slow_threads() {
  stop();
}

void slow_threads::stop() {
  stopping_ = true;
  for (auto& x : levels_)
    x.stop();
}

void slow_threads::attempt(params::slow_work work, std::size_t level) {
  levels_[level]([this, work = std::move(work), level]() mutable {
    const auto end = thread_time() + levels[level].time;
    try {
      const auto done = work.attempt([this, end] { return stopping_ || thread_time() > end; });
      if (stopping_)
        return;
      if (done || level + 1 == level_count)
        work.conclude();
      else
        attempt(std::move(work), level + 1);
    } catch (const std::exception& why) {
      log::error("slow-work-failed", {{"why", why.what()}});
    }
  });
}

} // namespace tutti::actors
