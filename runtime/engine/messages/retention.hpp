#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/retention.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// The messages by which finished runs are removed. The workflow decides which instances have
/// expired, and has each shard erase their rows (`purge_runs`). The instance of a subworkflow is
/// removed only after its parent's workflow has agreed (`ask_parent`), since a restart of the
/// parent may still need it. Stored: append members only.
namespace tutti::engine {

/// A complete retention policy. The initial values keep everything. Stored; do not reuse field 5.
struct retention_policy {
  time_ms max_age_ms = model::forever_ms;
  time_ms keep_failed_ms = 0;
  std::int64_t max_runs = 0; ///< 0 = any number
  std::int64_t min_runs = 0;

  bool operator==(const retention_policy&) const = default;

  template <class Self = retention_policy>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "max_age_ms", &Self::max_age_ms),
                      field(2, "keep_failed_ms", &Self::keep_failed_ms),
                      field(3, "max_runs", &Self::max_runs), field(4, "min_runs", &Self::min_runs));
  }
};

/// What a shortened retention does, for the client that changed it.
struct retention_change {
  std::int64_t instances = 0; ///< will be removed that the previous policy would have kept
  bool estimated = false;     ///< there are too many to check each
  time_ms effective_time = 0;
  std::string undo{}; ///< the value of `retention` that restores the previous policy

  template <class Self = retention_change>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "instances", &Self::instances),
                      field(2, "estimated", &Self::estimated),
                      field(3, "effective_time", &Self::effective_time),
                      field(4, "undo", &Self::undo));
  }
};

/// The instances `first..last` of a workflow.
struct instance_span {
  std::int64_t first = 0;
  std::int64_t last = 0;
  bool has_loops = false;

  bool operator==(const instance_span&) const = default;

  template <class Self = instance_span>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "first", &Self::first), field(2, "last", &Self::last),
                      field(3, "has_loops", &Self::has_loops));
  }
};

/// From a workflow to one shard: erase the rows of these expired instances.
struct purge_runs {
  static constexpr message_traits traits{.name = "purge_runs", .protocol = 3};

  std::int64_t internal_id = 0;
  std::vector<instance_span> spans;
  /// Runs that the workflow knows to have finished, but whose own shard may not have stored that
  /// yet.
  std::vector<entity_id> awaited;
  std::int64_t copies_below = 0; ///< copies of definitions below this version go too

  bool operator==(const purge_runs&) const = default;

  template <class Self = purge_runs>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "internal_id", &Self::internal_id), field(2, "spans", &Self::spans),
                      field(3, "awaited", &Self::awaited),
                      field(4, "copies_below", &Self::copies_below));
  }
};

/// The response to `purge_runs`.
struct runs_purged {
  static constexpr message_traits traits{.name = "runs_purged", .protocol = 3};

  std::int64_t internal_id = 0;

  bool operator==(const runs_purged&) const = default;

  template <class Self = runs_purged>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "internal_id", &Self::internal_id));
  }
};

/// Asks the workflow of a parent whether an expired child may go. A parent that still runs, or
/// has failed and may be restarted, needs the child and gives no response.
struct ask_parent {
  static constexpr message_traits traits{.name = "ask_parent", .protocol = 3};

  std::int64_t parent_instance_id = 0;
  entity_id child;

  bool operator==(const ask_parent&) const = default;

  template <class Self = ask_parent>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "parent_instance_id", &Self::parent_instance_id),
                      field(2, "child", &Self::child));
  }
};

/// The response to `ask_parent`.
struct release_child {
  static constexpr message_traits traits{.name = "release_child", .protocol = 3};

  entity_id child;

  bool operator==(const release_child&) const = default;

  template <class Self = release_child>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "child", &Self::child));
  }
};

/// A workflow tells the census of its shard that it exists (+1) or was deleted (-1), or that it has
/// removed runs.
struct count_workflow {
  static constexpr message_traits traits{.name = "count_workflow", .protocol = 3};

  std::int64_t change = 0;
  time_ms removed_end_time = 0; ///< none of the removed runs ended later
  /// Since protocol 6. If set, `change` applies to this group instead of the shard.
  std::optional<std::string> group{};

  bool operator==(const count_workflow&) const = default;

  template <class Self = count_workflow>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "change", &Self::change), field(1155, "group", &Self::group),
                      field(135, "removed_end_time", &Self::removed_end_time));
  }
};

} // namespace tutti::engine
