#pragma once

#include "runtime/engine/messages/job_share.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

/// The order in which waiting attempts get slots, workers and permits. The attempts of one priority
/// and owner form a class, which is served first in, first out. The highest priority goes first,
/// and its classes take turns by weight (stride scheduling). No operation depends on the number of
/// attempts.
namespace tutti::engine {

/// Orders shares and accounts by their class.
struct by_share_class {
  bool operator()(const auto& left, const auto& right) const {
    return std::tie(left.priority, left.owner) < std::tie(right.priority, right.owner);
  }
};

/// Stored.
struct share_account {
  std::int64_t priority = 0;
  std::string owner{};
  std::int64_t waiting = 0;
  /// In the virtual time of its priority, which each start advances by the inverse of a weight.
  std::int64_t last_turn = 0;
  std::int64_t next_turn = 0;

  bool operator==(const share_account&) const = default;

  /// The lowest rank goes first. At a tie, a short queue goes before a backlog.
  std::tuple<std::int64_t, std::int64_t, std::int64_t> rank() const {
    return {-priority, next_turn, waiting};
  }

  template <class Self = share_account>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "priority", &Self::priority), field(2, "owner", &Self::owner),
                      field(3, "waiting", &Self::waiting), field(4, "last_turn", &Self::last_turn),
                      field(5, "next_turn", &Self::next_turn));
  }
};

/// The accounts of one queue. Stored.
struct fair_shares {
  /// Sorted by class. An account without waiting attempts stays until its next turn has come.
  std::vector<share_account> accounts{};
  std::int64_t overtakes = 0; ///< consecutive starts that passed a lower priority

  bool operator==(const fair_shares&) const = default;

  void add(const job_share& share);
  /// @pre `share` was added
  void remove(const job_share& share);
  /// Records a start. @pre `share` was added and not removed
  void charge(const job_share& share, bool promoted);

  const share_account* find(const job_share& share) const;
  /// The class whose turn it is; null if nothing waits.
  const share_account* next() const;
  std::int64_t waiting() const;
  std::int64_t waiting(const job_share& share) const;

  bool may_promote() const;
  /// Whether the attempt that has waited longest goes before one with the priority `highest`.
  bool promotes(const job_share& oldest, std::int64_t highest, time_ms now) const;

  template <class Self = fair_shares>
  static constexpr auto fields() {
    return field_list(model::field(1, "accounts", &Self::accounts),
                      model::field(2, "overtakes", &Self::overtakes));
  }
};

/// Chooses among the first attempts of those classes that could start now.
template <class Item>
class share_picker {
public:
  struct choice {
    Item item;
    bool promoted = false;
  };

  explicit share_picker(const fair_shares& shares) : shares_(shares) {}

  /// @param arrival is lower for an attempt that has waited longer
  /// @pre `share` was added to the shares, and outlives the picker
  void consider(const job_share& share, std::int64_t arrival, Item item) {
    const candidate next{&share, shares_.find(share), arrival, item};
    if (!oldest_ || arrival < oldest_->arrival)
      oldest_ = next;
    if (!best_ || next.rank() < best_->rank())
      best_ = next;
  }

  std::optional<choice> pick(time_ms now) const {
    if (!best_ || !oldest_)
      return std::nullopt;
    const auto promoted = shares_.promotes(*oldest_->share, best_->share->priority, now);
    return choice{promoted ? oldest_->item : best_->item, promoted};
  }

private:
  struct candidate {
    const job_share* share = nullptr;
    const share_account* account = nullptr;
    std::int64_t arrival = 0;
    Item item{};

    auto rank() const { return std::pair{account->rank(), arrival}; }
  };

  const fair_shares& shares_;
  std::optional<candidate> best_{};
  std::optional<candidate> oldest_{};
};

} // namespace tutti::engine
