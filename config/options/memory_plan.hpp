#pragma once

#include <cstdint>

namespace tutti::config {

/// The defaults that depend on how much memory the process may use.
struct memory_plan {
  std::int64_t write_buffer_bytes = 0;
  std::int64_t block_cache_bytes = 0;
  std::int64_t entities = 0;
  std::int64_t timers_per_shard = 0;
  std::int64_t backlog_bytes = 0;
};

memory_plan plan_memory(std::int64_t memory_bytes);

} // namespace tutti::config
