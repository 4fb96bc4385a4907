#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/blob.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <string>

namespace tutti::actors {

class node;

/// Enforces `max_stored_bytes` for the uploads to one node. A project's total takes a read of every
/// shard, so it is reused briefly. Thread-safe; calls block.
class storage_quota {
public:
  explicit storage_quota(const node& owner) : node_(owner) {}

  status admit(const model::blob_scope& scope, std::int64_t size);

private:
  struct estimate {
    std::int64_t bytes = 0; ///< as read, plus what this node has admitted since
    std::chrono::steady_clock::time_point expiry{};
  };

  result<std::string> project_of(const model::blob_scope& scope) const;
  bool admit_by_estimate(const std::string& project, std::int64_t size, std::int64_t limit);

  const node& node_;
  std::mutex mutex_;
  std::map<std::string, estimate> estimates_;
};

} // namespace tutti::actors
