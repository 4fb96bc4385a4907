#pragma once

#include "actors/node/threads/call_pool.hpp"
#include "runtime/engine/messages/message.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace tutti::actors {

class node;

/// Carries out `check_deadlines` on threads of its own, because a forecast may read the shards of
/// other nodes. The threads start with the first check.
class deadline_checker {
public:
  using sender = std::function<void(const engine::entity_id&, engine::message_ptr)>;

  /// @pre `owner` outlives the call of `stop`
  deadline_checker(const node& owner, sender send) : owner_(owner), send_(std::move(send)) {}

  /// Does not block. Any thread.
  void request(const engine::entity_id& workflow);

  /// Waits for the checks that have started.
  void stop();

private:
  void check(const engine::entity_id& workflow);

  const node& owner_;
  sender send_;
  std::mutex mutex_;
  std::set<std::string> queued_; ///< each workflow waits at most once
  bool stopping_ = false;
  std::optional<call_pool> pool_;
};

} // namespace tutti::actors
