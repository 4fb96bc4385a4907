#pragma once

#include <cstdint>
#include <filesystem>

namespace tutti::config {

/// What a process may use of its machine.
struct machine_share {
  std::int64_t cores = 1;
  std::int64_t memory_bytes = 0;

  bool operator==(const machine_share&) const = default;
};

/// That of this process, as it was at the first call. In a container it is less than the host has.
machine_share own_machine_share();

/// Lowers `whole` to the limits of the process's cgroups (version 1 or 2) and their ancestors. A
/// part of a core counts as one. `root` holds `proc` and `sys`.
machine_share within_cgroups(machine_share whole, const std::filesystem::path& root);

} // namespace tutti::config
