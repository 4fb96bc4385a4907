#pragma once

#include "actors/api/api.hpp"
#include "runtime/engine/plan/environment_removal.hpp"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace tutti::actors {

class node;

/// Deletes environments that are marked or have expired, on a thread of its own, while this node
/// leads the shard of the records.
class environment_sweeper {
public:
  /// @pre `owner` and what `deps` refers to outlive the sweeper
  environment_sweeper(node& owner, std::shared_ptr<const http::api_deps> deps);
  environment_sweeper(const environment_sweeper&) = delete;
  environment_sweeper& operator=(const environment_sweeper&) = delete;
  ~environment_sweeper();

private:
  /// Shared with callbacks, which may outlive the sweeper.
  struct progress {
    std::mutex mutex;
    std::condition_variable changed;
    bool stopping = false;
    std::size_t open_count = 0;
    std::size_t accepted_count = 0;
  };

  void run();
  void read_due_environments();
  /// Both return whether a request was accepted.
  bool sweep(const std::string& environment);
  bool send_and_wait(std::vector<engine::envelope> requests);
  void write_records(std::vector<engine::record_change> changes,
                     std::function<void(bool)> done) const;

  node& node_;
  std::shared_ptr<const http::api_deps> deps_;
  std::shared_ptr<progress> progress_ = std::make_shared<progress>();
  std::vector<engine::due_environment> due_;
  std::int64_t table_version_ = 0; ///< from which `due_` was read
  std::thread thread_;
};

} // namespace tutti::actors
