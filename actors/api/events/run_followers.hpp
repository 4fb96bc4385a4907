#pragma once

#include "actors/api/api.hpp"
#include "storage/journal/shard_write.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace tutti::http {

enum class next_look : std::uint8_t {
  none,
  after_write,
  after_pause, ///< for what no row shows
};

/// A stream or a request that waits for news of one run.
class run_follower {
public:
  virtual ~run_follower() = default;

  /// Reads, and tells the client. Looks follow one another.
  virtual next_look look() = 0;

  /// Called once a second, also during a look. True asks for a look without a write.
  virtual bool tick() = 0;
};

/// Has followers look when this node applies a row of their run or of its steps. Those who sleep
/// share one timer. Any thread may use it.
///
/// Where writes do not show, followers look by time: after each pause if this node has no replica
/// of their shards, each second while it is not ready, and otherwise after 15 s of sleep.
class run_followers {
public:
  /// The first look comes after `pause`, and no two are closer. Takes the follower until it is
  /// done.
  /// @pre `deps->changes` owns this object
  void add(std::shared_ptr<const api_deps> deps, const engine::views::run_name& run,
           std::chrono::milliseconds pause, std::shared_ptr<run_follower> who);

  void observe(const std::vector<storage::shard_write>& parts);

  /// Drops all followers, and takes no more.
  void close();

private:
  struct entry;
  using entry_ptr = std::shared_ptr<entry>;
  using by_instance = std::multimap<std::string, entry_ptr, std::less<>>;

  void look(const entry_ptr& x);
  void end_pause(const entry_ptr& x);
  void plan_tick(const std::shared_ptr<const api_deps>& deps);
  void tick(const std::shared_ptr<const api_deps>& deps);

  // These need the lock.
  void plan_look(const entry_ptr& x, std::chrono::milliseconds pause);
  void wake(const entry_ptr& x);
  void mark_changed(entry& x);

  std::mutex lock_;
  std::set<entry_ptr> all_;
  by_instance unchanged_; ///< those for whom nothing was written since their last look began
  bool ticking_ = false;
  bool was_unready_ = false;
  bool closed_ = false;
};

} // namespace tutti::http
