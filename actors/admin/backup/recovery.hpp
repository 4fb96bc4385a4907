#pragma once

#include "actors/admin/backup/restored_settings.hpp"
#include "actors/admin/backup/run_repair.hpp"

#include <filesystem>

namespace tutti::backup {

struct recovery_report {
  /// Pairs of shards between which messages were lost or will be repeated.
  std::int64_t repaired_channels = 0;
  std::vector<affected_run> runs{};
  restored_settings settings{};
};

/// Builds a paused single node in `data` from the stopped survivors of a cluster that has lost its
/// majority. Each shard comes from the survivor with the most recent log, including the entries
/// that it does not know to be committed. The rows of the survivors are not changed.
result<recovery_report> recover_cluster(const std::vector<std::filesystem::path>& survivors,
                                        const std::filesystem::path& data, engine::time_ms now);

} // namespace tutti::backup
