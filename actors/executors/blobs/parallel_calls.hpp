#pragma once

#include "runtime/base/error.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>

namespace tutti::blobs {

struct parallel_limits {
  /// With 1, all calls are made on the calling thread.
  std::size_t calls_max = 1;
  /// The size of what a call transfers. If set, few large transfers run at a time.
  std::function<std::int64_t(std::size_t)> bytes_of{};
  /// Called on the calling thread, about ten times a second while it waits. An error ends the run.
  std::function<status()> on_progress{};
};

/// Makes the blocking calls `0` to `count - 1` on several threads, starting them in order. After an
/// error it starts no more, waits for the running ones, and returns the error of the lowest number.
status call_in_parallel(std::size_t count, const parallel_limits& limits,
                        const std::function<status(std::size_t)>& call);

} // namespace tutti::blobs
