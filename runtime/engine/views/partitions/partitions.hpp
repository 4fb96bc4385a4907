#pragma once

#include "runtime/engine/views/views.hpp"

#include <cstddef>
#include <string>

/// Which partitions of a signal exist, and which runs have read partitions that were replaced.
namespace tutti::engine::views::survey {

/// Inclusive bounds of partition keys, as `model::key_text` gives them. Empty is no bound.
struct key_range {
  std::string from{};
  std::string to{};

  bool contains(const std::string& key) const;
};

/// Orders non-negative integers by value, before all other keys.
bool is_key_before(const std::string& left, const std::string& right);

struct partition_query {
  std::string signal{};
  std::string key{}; ///< the param; empty = chosen from the newest event
  key_range range{};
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
