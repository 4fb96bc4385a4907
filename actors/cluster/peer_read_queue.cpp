#include "actors/cluster/peer_read_queue.hpp"

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <utility>

namespace tutti::actors {

struct peer_read_queue::state {
  struct entry {
    cluster::shard_no shard = 0;
    callback read;
    std::chrono::steady_clock::time_point deadline;
  };

  /// Does nothing if the read waits no more. Needs the lock.
  void release(std::uint64_t number, const result<bool>& how) {
    if (auto found = waiting.extract(number)) {
      ready.emplace_back(std::move(found.mapped()), how);
      changed.notify_one();
    }
  }

  /// Needs the lock.
  void release_overdue() {
    const auto now = std::chrono::steady_clock::now();
    while (!waiting.empty() && waiting.begin()->second.deadline <= now)
      release(waiting.begin()->first,
              error{ec::unavailable, "shard " + std::to_string(waiting.begin()->second.shard)
                                       + " has no leader that this node can reach; try again"});
  }

  std::mutex lock; ///< guards all that follows
  std::condition_variable changed;
  std::map<std::uint64_t, entry> waiting; ///< by number, which is the order of the deadlines
  std::deque<std::pair<entry, result<bool>>> ready;
  std::map<cluster::shard_no, std::size_t> counts; ///< waiting and ready
  std::uint64_t last_number = 0;
  bool stopping = false;
};

peer_read_queue::peer_read_queue(std::chrono::milliseconds timeout)
  : timeout_(timeout),
    state_(std::make_shared<state>()),
    thread_([this] { serve(); }) {}

peer_read_queue::~peer_read_queue() {
  stop();
}

result<peer_read_queue::callback> peer_read_queue::add(cluster::shard_no shard, callback read) {
  const std::lock_guard guard{state_->lock};
  if (state_->stopping)
    return error{ec::unavailable, "this node is shutting down"};
  auto& count = state_->counts[shard];
  if (count >= per_shard_max)
    return error{ec::unavailable,
                 "shard " + std::to_string(shard) + " has " + std::to_string(count)
                   + " reads of other nodes under way, the most it takes; try again"};
  ++count;
  const auto number = ++state_->last_number;
  state_->waiting.emplace(number, state::entry{shard, std::move(read),
                                               std::chrono::steady_clock::now() + timeout_});
  state_->changed.notify_one();
  return callback{[shared = state_, number](const result<bool>& how) {
    const std::lock_guard held{shared->lock};
    shared->release(number, how);
  }};
}

void peer_read_queue::stop() {
  {
    const std::lock_guard guard{state_->lock};
    state_->stopping = true;
    state_->waiting.clear();
    state_->ready.clear();
  }
  state_->changed.notify_one();
  if (thread_.joinable())
    thread_.join();
}

void peer_read_queue::serve() {
  auto& shared = *state_;
  std::unique_lock guard{shared.lock};
  while (!shared.stopping) {
    shared.release_overdue();
    if (!shared.ready.empty()) {
      auto [next, how] = std::move(shared.ready.front());
      shared.ready.pop_front();
      --shared.counts[next.shard];
      guard.unlock();
      next.read(how);
      guard.lock();
    } else if (shared.waiting.empty()) {
      shared.changed.wait(guard);
    } else {
      // A copy: the entry may go during the wait.
      const auto deadline = shared.waiting.begin()->second.deadline;
      shared.changed.wait_until(guard, deadline);
    }
  }
}

} // namespace tutti::actors
