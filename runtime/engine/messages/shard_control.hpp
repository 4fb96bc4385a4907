#pragma once

#include "runtime/cluster/membership.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <variant>

/// Messages that control a shard or the membership of the cluster. Part of `message` (message.hpp),
/// whose rules apply here.
namespace tutti::engine {

/// After a restart of the shard: put into force again what only memory held.
struct resume_entity {
  static constexpr message_traits traits{.name = "resume_entity", .protocol = 1};

  std::uint64_t unused = 0;

  template <class self = resume_entity>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// A client's or a node's order to the members of the cluster.
struct cluster_order {
  static constexpr message_traits traits{.name = "cluster_order", .protocol = 1};

  cluster::membership_command what;

  bool is_idempotent() const { return !std::holds_alternative<cluster::join_node>(what); }

  template <class self = cluster_order>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

/// Tells the census of a shard that the changes of runs have a subscriber from now on.
struct open_change_log {
  static constexpr message_traits traits{.name = "open_change_log", .protocol = 3};

  std::uint64_t unused = 0;

  template <class self = open_change_log>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// Tells the census of a restored shard to end its pause.
struct resume_shard {
  static constexpr message_traits traits{.name = "resume_shard", .protocol = 4, .idempotent = true};

  std::uint64_t unused = 0;

  template <class Self = resume_shard>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &Self::unused));
  }
};

} // namespace tutti::engine
