#pragma once

#include "runtime/jobs/order.hpp"
#include "runtime/jobs/room.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace tutti::jobs {

/// The jobs in a queue that have the same needs.
struct lane_summary {
  needs what{};
  std::int64_t count = 0;
  engine::time_ms since = 0; ///< the earliest `queue_time`
  std::int64_t priority = 0; ///< the highest
};

/// Jobs that wait for a place, in the order of their coming. One that fits nowhere at present holds
/// up only those that ask for the same.
class queue {
public:
  std::size_t size() const { return positions_.size(); }

  /// Of the texts in all orders.
  std::size_t bytes() const { return bytes_; }

  bool empty() const { return positions_.empty(); }

  /// The earliest `queue_time`; 0 if nobody waits.
  engine::time_ms oldest_time() const;

  std::vector<lane_summary> lanes() const;

  bool contains(const std::string& uuid) const { return positions_.contains(uuid); }

  /// Absent if it does not wait here.
  const launch_order* find(const std::string& uuid) const;

  /// Nobody waits who asks for the same.
  bool is_free_for(const needs& what) const { return !lanes_.contains(what); }

  void push(launch_order what);

  /// To where it was taken from.
  void put_back(launch_order what);

  /// The oldest of those that can be placed, hooks first. `can` is asked once for each kind of
  /// needs.
  std::optional<launch_order> take(const std::function<bool(const needs&)>& can);

  std::optional<launch_order> remove(const std::string& uuid);

  std::vector<launch_order> take_all();
  void clear();

private:
  struct waiting {
    std::uint64_t number = 0;
    launch_order what;
  };

  using waiting_line = std::list<waiting>;
  using lane_map = std::map<needs, waiting_line>;

  struct position {
    lane_map::iterator lane;
    waiting_line::iterator in_lane;
  };

  void insert(waiting one, bool first);

  lane_map lanes_; ///< none is empty
  std::unordered_map<std::string, position> positions_;
  std::size_t bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::uint64_t taken_number_ = 0;
};

} // namespace tutti::jobs
