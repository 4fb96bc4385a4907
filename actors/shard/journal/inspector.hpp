#pragma once

#include "actors/shard/journal/reports.hpp"
#include "actors/shard/messages/shard_map.hpp"

#include <vector>

namespace tutti::actors {

/// Asks the actors of a node about themselves, by messages. Blocks, so it is not for the thread of
/// an actor or of the HTTP server. Fails with `ec::unavailable` if one is silent for three seconds.
class inspector {
public:
  /// Both outlive it.
  inspector(const shard_map& keepers, const wire::log_actor& log) : keepers_(keepers), log_(log) {}

  /// In the order of the shards, including those that are not led here.
  result<std::vector<keeper_report>> keepers(const keeper_query& query = {}) const;

  result<log_report> log() const;

private:
  const shard_map& keepers_;
  const wire::log_actor& log_;
};

} // namespace tutti::actors
