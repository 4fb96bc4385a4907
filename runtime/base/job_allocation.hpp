#pragma once

#include <cstdint>
#include <vector>

namespace tutti {

inline constexpr std::int64_t node_cpus_max = 10'000;
inline constexpr std::int64_t node_gpus_max = 256;

/// GPUs of one node, numbered as by `nvidia-smi`.
using gpu_numbers = std::vector<std::int64_t>;

/// What a job has on its node. It is stored in the run directory, for the next server process.
struct job_allocation {
  std::int64_t cpu_millis = 0;
  std::int64_t memory_mb = 0;
  gpu_numbers gpus{};

  bool operator==(const job_allocation&) const = default;
};

} // namespace tutti
