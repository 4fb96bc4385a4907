#pragma once

#include "runtime/engine/messages/address.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>

namespace tutti::http {

/// How far the change log of each shard is, as far as this node has seen. It spares subscribers
/// reads and wakes them; what they get is always read from rows. Any thread may use it.
class change_heads {
public:
  /// Whether anybody has subscribed at this node.
  bool wanted() const { return wanted_; }

  /// This node has applied an entry.
  void applied(engine::shard_no shard, std::uint64_t seq);

  /// A read has found the end of a log.
  void verified(engine::shard_no shard, std::uint64_t seq);

  /// False if `seq` is the end, and a read has confirmed within `trust` that this node keeps up.
  bool may_have_more(engine::shard_no shard, std::uint64_t seq, std::chrono::milliseconds trust);

  /// `wake` is called under a lock for each new entry, until it is removed. It must not wait.
  void add_waiter(const void* who, std::function<void(engine::shard_no)> wake);
  void remove_waiter(const void* who);

  /// Nobody is woken from now on.
  void close();

private:
  struct head {
    std::uint64_t seq = 0;
    std::chrono::steady_clock::time_point verified_at = decltype(verified_at)::min();
  };

  std::atomic<bool> wanted_{false};
  std::mutex lock_;
  bool closed_ = false;
  std::map<engine::shard_no, head> heads_;
  std::map<const void*, std::function<void(engine::shard_no)>> waiters_;
};

} // namespace tutti::http
