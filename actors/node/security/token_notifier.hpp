#pragma once

#include "actors/api/api.hpp"
#include "actors/background/background_task.hpp"

#include <memory>

namespace tutti::actors {

class node;

/// Reports the expiring tokens of a project's accounts through its alert policy: seven days ahead,
/// and again on the last day. It acts while this node leads the shard of the records, and stores
/// nothing, because a repeated notice has the same request ID.
class token_notifier {
public:
  /// @pre `owner` and what `deps` refers to outlive the notifier
  token_notifier(node& owner, std::shared_ptr<const http::api_deps> deps);

private:
  background_task::time_point step(background_task::time_point now);
  /// 0 if there are no tokens, or another node leads.
  std::int64_t local_table_version() const;
  status send_notices() const;

  node& node_;
  std::shared_ptr<const http::api_deps> deps_;
  std::int64_t checked_version_ = 0;
  background_task::time_point next_check_{};
  background_task task_{"token notices", [this](auto now) { return step(now); }};
};

} // namespace tutti::actors
