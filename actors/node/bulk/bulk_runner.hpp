#pragma once

#include "actors/api/bulk/store.hpp"
#include "actors/background/background_task.hpp"
#include "runtime/plans/bulk/driver.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace tutti::actors {

class node;

/// Runs a `bulk_driver` on a thread of its own while this node leads the shard of the bulk actions.
class bulk_runner {
public:
  /// @pre `owner` and what `deps` refers to outlive `stop`
  bulk_runner(node& owner, std::shared_ptr<const http::api_deps> deps);

  void stop() { task_.stop(); }

  /// It may outlive the runner.
  http::bulk_store store() const;

private:
  background_task::time_point step();
  bool has_work() const;
  engine::bulk_driver::ports driver_ports() const;

  node& node_;
  std::shared_ptr<const http::api_deps> deps_;
  /// Applies the stored actions. It exists only while this node leads their shard and there is
  /// work.
  std::optional<engine::bulk_driver> driver_;
  background_task task_{"bulk-actions", [this](auto) { return step(); }};
};

} // namespace tutti::actors
