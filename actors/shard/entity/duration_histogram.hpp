#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>

namespace tutti::actors {

/// Counts durations in fixed buckets, without a lock. Any thread.
struct duration_histogram {
  /// Inclusive upper bounds; the last bucket has none.
  static constexpr std::array<std::uint64_t, 15> bounds_us{100,       250,       500,       1'000,
                                                           2'500,     5'000,     10'000,    25'000,
                                                           50'000,    100'000,   250'000,   500'000,
                                                           1'000'000, 2'500'000, 10'000'000};

  std::array<std::atomic<std::uint64_t>, bounds_us.size() + 1> buckets{}; ///< not cumulative
  std::atomic<std::uint64_t> sum_us{0};

  void observe(std::uint64_t us) {
    const auto index = std::lower_bound(bounds_us.begin(), bounds_us.end(), us) - bounds_us.begin();
    buckets[static_cast<std::size_t>(index)].fetch_add(1, std::memory_order_relaxed);
    sum_us.fetch_add(us, std::memory_order_relaxed);
  }

  std::uint64_t count() const {
    std::uint64_t sum = 0;
    for (const auto& bucket : buckets)
      sum += bucket.load(std::memory_order_relaxed);
    return sum;
  }
};

} // namespace tutti::actors
