#pragma once

#include "actors/shard/entity/activity_meter.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "storage/journal/shard_write.hpp"

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

namespace tutti::actors {

/// Counts the steps and runs of a shard by status, for its keeper. The number of live steps is a
/// row, so that the next leader goes on with it; ends reach the meter when they are committed.
class status_tally {
public:
  /// Begins a term.
  status load(const engine::row_reader& reader);

  /// An outcome has entered the open batch.
  void add(const engine::status_changes& changes);

  /// Appends the row, if it has changed.
  void close_batch(std::uint64_t number, std::vector<storage::row_op>& rows);

  void on_committed(std::uint64_t number, activity_meter& meter);

private:
  engine::step_counts live_{};
  engine::step_counts written_{};
  end_counts open_;
  std::deque<std::pair<std::uint64_t, end_counts>> closed_; ///< with the numbers of their batches
};

} // namespace tutti::actors
