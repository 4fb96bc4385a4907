#include "config/options/backup_options.hpp"

#include "config/options/blob_options.hpp"

namespace tutti::config {

status validate_backup(const backup_options& options) {
  const auto& location = options.backup_to;
  const backup_options defaults;
  if (location.empty()
      && (options.backup_interval_ms != defaults.backup_interval_ms
          || options.backup_retention_ms != defaults.backup_retention_ms))
    return bad_request("backup-interval and backup-retention have no effect without backup-to");
  if (!location.empty() && !location.starts_with('/') && !is_s3_url(location))
    return bad_request("backup-to is '" + location
                       + "'; expected an absolute path or s3://BUCKET/PREFIX");
  return unit{};
}

} // namespace tutti::config
