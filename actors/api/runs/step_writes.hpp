#pragma once

#include "storage/journal/shard_write.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace tutti::http {

/// Counts the rows of steps that this node applies, for the workflows that streams follow. A stream
/// reads again only when a count has moved. Any thread may use it.
class step_writes {
public:
  using counter = std::shared_ptr<const std::atomic<std::uint64_t>>;

  /// `workflow_id` may be the inline id of a loop. It is counted while the result lives.
  counter watch(const std::string& workflow_id);

  void observe(const std::vector<storage::shard_write>& parts);

private:
  void count(const storage::row_op& row);

  std::mutex lock_;
  std::map<std::string, std::weak_ptr<std::atomic<std::uint64_t>>, std::less<>> counters_;
};

} // namespace tutti::http
