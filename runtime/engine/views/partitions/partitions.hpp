#pragma once

#include "runtime/engine/views/partitions/key_range.hpp"
#include "runtime/engine/views/views.hpp"

#include <cstddef>
#include <string>

/// Which partitions of a signal exist, and which runs have read partitions that were replaced.
namespace tutti::engine::views::survey {

struct partition_query {
  std::string signal{};
  std::string key{}; ///< the param; empty = chosen from the declaration or the newest event
  key_range range{};
  ordered_map<std::string> params{}; ///< only partitions with the `key_text` of these values
  std::size_t first = 100;
  time_ms now = 0;
};

json_result partitions(const shard_reader& from, const partition_query& query);

struct stale_run_query {
  std::string focus{}; ///< `signal:NAME` or `workflow:ID`
  key_range range{};
  /// Include the workflows downstream of the focus, and the stale runs that any of them waits for.
  bool downstream = true;
  time_ms now = 0;
};

json_result stale_runs(const shard_reader& from, const stale_run_query& query);

} // namespace tutti::engine::views::survey
