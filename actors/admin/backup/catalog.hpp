#pragma once

#include "actors/admin/backup/format.hpp"

/// The backups at a location: listing, selection and retention.
namespace tutti::backup {

/// The backups from time `since` on, oldest first.
result<std::vector<backup_name>> list_backups(archive& source, time_ms since = 0);

/// The newest backup that is not later than `at`.
result<backup_name> find_backup(archive& source, std::optional<time_ms> at);

/// Where a new chain of backups goes.
struct set_choice {
  std::int64_t set = 1;
  time_ms start_time = 0;  ///< of the first backup of the set; 0: the set is new
  time_ms latest_time = 0; ///< of the newest backup at the location
};

/// Continues the newest set unless it is older than `retention_ms` (0: never). Fails if the
/// location holds the backups of another source.
result<set_choice> choose_set(archive& target, const std::string& source, time_ms now,
                              time_ms retention_ms);

/// Deletes the sets whose backups are all older than `before`. The newest set always stays.
status delete_expired_sets(archive& target, time_ms before);

} // namespace tutti::backup
