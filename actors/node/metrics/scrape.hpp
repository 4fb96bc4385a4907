#pragma once

#include "actors/api/system/metrics.hpp"
#include "actors/node/node.hpp"

#include <map>
#include <string>

namespace tutti::actors::metrics {

/// Of all certificates or tokens of one kind.
struct credential_expiry {
  engine::time_ms end_ms = 0; ///< the earliest
  std::int64_t due_count = 0;
};

struct sources {
  node& of;
  const config::node_options& options;
  http::request_meter& requests;
  engine::time_ms start_time = 0;
  bool ready = false;
  /// Only on the node that takes the continuous backups.
  std::optional<engine::time_ms> backup_age_ms{};
  std::int64_t backup_failures = 0;
  std::int64_t backup_lost_blobs = 0;
  std::int64_t backup_pending_blobs = 0;
  bool have_backups_stopped = false; ///< on the other members
  bool is_paused = false;
  std::map<std::string, credential_expiry> expiries{};
};

/// The text for `GET /metrics`. It asks no other node, and counts work only in the shards that this
/// one leads, so sums over a cluster are right. Blocks while the actors report.
std::string scrape(const sources& from);

} // namespace tutti::actors::metrics
