#include "config/options/memory_plan.hpp"

#include <algorithm>

namespace tutti::config {

memory_plan plan_memory(std::int64_t memory_bytes) {
  constexpr std::int64_t mib = std::int64_t{1} << 20U;
  const auto memory_mib = memory_bytes / mib;
  const auto within = [](std::int64_t x, std::int64_t least, std::int64_t most) {
    return std::clamp(x, least, most);
  };
  // A larger write buffer makes inserts and restarts slower. The block cache goes on growing, but
  // slowly: the page cache stands behind it, and the processes of steps need memory too.
  const auto buffer_mib = within(memory_mib / 16, 4, 64);
  return {.write_buffer_bytes = buffer_mib * mib,
          .block_cache_bytes = within(memory_mib / 512, buffer_mib, 4096) * mib,
          .entities = within(memory_mib * 16, 1000, 24'000),
          .timers_per_shard = within(memory_mib / 2, 64, 512),
          .backlog_bytes = within(memory_mib / 8, 16, 256) * mib};
}

} // namespace tutti::config
