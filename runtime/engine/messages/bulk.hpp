#pragma once

#include "runtime/access/identity.hpp"
#include "runtime/base/error.hpp"
#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/bulk_selector.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The messages of the entity that stores bulk actions (decision 64). An action, such as restarting
/// all failed runs, is a `bulk_spec` and a list of items. An item usually holds the encoded message
/// that a single action would send. A driver on the shard's leader claims an item with
/// `update_bulk_item`, sends that command, and reports the result with the same message. A large
/// action stores a selector instead of all its items, and the driver appends them in pages.
///
/// The driver can fail over at any point, so each message is safe to repeat. Stored: append fields
/// and enum values only.
namespace tutti::engine {

enum class bulk_kind : std::uint8_t {
  restart = 0,
  stop = 1,
  kill = 2,
  acknowledge = 3,
  pause = 4,
  resume = 5,
  rerun = 6,    ///< of keys that are missing, failed or stale
  backfill = 7, ///< clients see only the backfill, not this action
};

enum class bulk_item_state : std::uint8_t {
  pending = 0,
  waiting = 1,     ///< for another run of its workflow
  in_progress = 2, ///< its command may have been sent, so a cancellation leaves it alone
  done = 3,
  skipped = 4,
  failed = 5,
  cancelled = 6,
};

struct bulk_item_status {
  bulk_item_state state = bulk_item_state::pending;
  std::string reason{};
  std::string message{};
  /// Of a finished rerun: the keys that it has started, the first of their instances, and the keys
  /// that still need a run.
  std::int64_t started_count = 0;
  std::vector<std::int64_t> instances{};
  std::int64_t remaining_count = 0;
  std::optional<ec> code{}; ///< of a rejected command of a backfill

  bool operator==(const bulk_item_status&) const = default;

  template <class Self = bulk_item_status>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "state", &Self::state), field(2, "reason", &Self::reason),
                      field(3, "message", &Self::message),
                      field(4, "started_count", &Self::started_count),
                      field(5, "instances", &Self::instances),
                      field(6, "remaining_count", &Self::remaining_count),
                      field(7, "code", &Self::code));
  }
};

/// Which keys of a workflow a rerun is for.
struct rerun_scope {
  /// The range of the keys' dates or times. A *key* names the work of a run (`state/keys.hpp`).
  std::string from{};
  std::string to{};
  /// Which keys in the range run again: those whose inputs have changed since their run, those
  /// whose run has failed, and those without a run.
  bool stale = false;
  bool failed = false;
  bool missing = false;
  /// Also the scheduled times without a run, and the keys from before the first `start_on`.
  bool has_history = false;
  std::vector<std::int64_t> after{}; ///< the indexes of the items that must finish first
  /// The sorted IDs of the only keys in the range that it is for. Empty: all.
  std::vector<std::string> keys{};

  bool operator==(const rerun_scope&) const = default;

  template <class Self = rerun_scope>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "from", &Self::from), field(2, "to", &Self::to),
                      field(3, "stale", &Self::stale), field(4, "failed", &Self::failed),
                      field(5, "missing", &Self::missing),
                      field(6, "has_history", &Self::has_history), field(7, "after", &Self::after),
                      field(8, "keys", &Self::keys));
  }
};

/// One run or workflow of a bulk action.
struct bulk_item {
  std::string workflow_id{};
  std::int64_t instance_id = 0; ///< 0 for an action on the workflow
  std::int64_t run_id = 0;
  std::int64_t version = 0; ///< that a restart uses
  bulk_item_status status{};
  /// The encoded `envelope` that applies the item, which is safe to repeat. Empty once the item is
  /// finished.
  std::string command{};
  time_ms update_time = 0;
  std::optional<rerun_scope> scope{}; ///< of a rerun, which has no `command`
  /// The subworkflows that a restart calls, if a new run of them stops the previous one. Two items
  /// with a common child would stop each other's work, so they take *turns*: one waits for the
  /// other.
  std::vector<std::string> children{};
  std::string label{};          ///< for a backfill: the item's time, as it is shown
  std::int64_t backfill_id = 0; ///< of the large backfill whose stop cancels the item
  bool is_cleanup = false;      ///< applied whatever has happened to the action or its author

  template <class Self = bulk_item>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "workflow_id", &Self::workflow_id),
                      field(2, "instance_id", &Self::instance_id),
                      field(3, "run_id", &Self::run_id), field(4, "version", &Self::version),
                      field(5, "status", &Self::status), field(6, "command", &Self::command),
                      field(7, "update_time", &Self::update_time), field(8, "scope", &Self::scope),
                      field(9, "children", &Self::children), field(10, "label", &Self::label),
                      field(11, "backfill_id", &Self::backfill_id),
                      field(12, "is_cleanup", &Self::is_cleanup));
  }
};

/// What a client requested, apart from the items.
struct bulk_spec {
  bulk_kind kind = bulk_kind::restart;
  std::string version{}; ///< as requested; empty: each run keeps its own
  std::string author{};
  /// Whose permissions are checked again before each item. Absent without authentication.
  std::optional<access::identity> caller{};
  std::string request_id{}; ///< unique among the actions of `author`
  std::uint64_t request_digest = 0;
  /// For a rerun, or a restart of stale runs: the data to bring up to date. `workflow:ID` names one
  /// workflow, and `signal:NAME` the producers of a signal. Empty for all other actions.
  std::string focus{};
  bool is_strict = false; ///< a failed item cancels the later ones
  /// The remaining fields are stored only with a selector, which needs them to plan later pages.
  std::string environment{};
  time_ms plan_time = 0;
  std::int64_t page_size = 0;
  /// For a large backfill, which pass over its times this action makes: 1 for the start, and one
  /// more for each resume. 0 for all other actions.
  std::int64_t feed_round = 0;
  /// For a backfill of steps, which is a restart: the sorted steps, and the name that tells it from
  /// an earlier backfill of the same steps and version. Protocol 7.
  std::vector<std::string> steps{};
  std::string name{};
  std::vector<std::string> kept_steps{}; ///< as in `restart_review`, and sorted. Protocol 8

  bool restarts_stale_runs() const { return kind == bulk_kind::restart && !focus.empty(); }

  template <class Self = bulk_spec>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kind", &Self::kind), field(2, "version", &Self::version),
                      field(3, "author", &Self::author), field(4, "caller", &Self::caller),
                      field(5, "request_id", &Self::request_id),
                      field(6, "request_digest", &Self::request_digest),
                      field(7, "focus", &Self::focus), field(8, "is_strict", &Self::is_strict),
                      field(9, "environment", &Self::environment),
                      field(10, "plan_time", &Self::plan_time),
                      field(11, "page_size", &Self::page_size),
                      field(12, "feed_round", &Self::feed_round), field(13, "steps", &Self::steps),
                      field(14, "name", &Self::name), field(1850, "kept_steps", &Self::kept_steps));
  }
};

struct create_bulk_action {
  static constexpr message_traits traits{.name = "create_bulk_action",
                                         .protocol = 5,
                                         .idempotent = true};

  bulk_spec spec{};
  /// The items of one workflow are adjacent, in the order in which they are applied.
  std::vector<bulk_item> items{};
  std::optional<bulk_selector> selector{}; ///< of further items
  /// With a selector, the items do not show all workflows yet. These decide who may read the
  /// action.
  std::vector<std::string> workflows{};

  template <class Self = create_bulk_action>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "spec", &Self::spec), field(2, "items", &Self::items),
                      field(3, "selector", &Self::selector),
                      field(4, "workflows", &Self::workflows));
  }
};

/// Appends a page of items, and moves the cursor. Refused with `ec::conflict` unless it is the next
/// page.
struct extend_bulk_action {
  static constexpr message_traits traits{.name = "extend_bulk_action",
                                         .protocol = 6,
                                         .idempotent = true};

  std::int64_t id = 0;
  std::int64_t page = 0;
  std::vector<bulk_item> items{};
  std::optional<bulk_selector> selector{}; ///< absent in the last page

  template <class Self = extend_bulk_action>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "id", &Self::id), field(2, "page", &Self::page),
                      field(3, "items", &Self::items), field(4, "selector", &Self::selector));
  }
};

/// A driver claims an item, or reports on it. Refused with `ec::conflict` if the item is finished.
struct update_bulk_item {
  static constexpr message_traits traits{.name = "update_bulk_item",
                                         .protocol = 5,
                                         .idempotent = true};

  std::int64_t id = 0;
  std::int64_t index = 0;
  bulk_item_status status{};
  /// For the claim of an item with `children`: `bulk_memory::turn_count` when the driver saw that
  /// no other item used those children. Each such claim raises the count, and a claim with an
  /// outdated count is rejected. Two items that were both found free therefore cannot both start.
  std::int64_t turn_count = 0;

  template <class Self = update_bulk_item>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "id", &Self::id), field(2, "index", &Self::index),
                      field(3, "status", &Self::status), field(4, "turn_count", &Self::turn_count));
  }
};

struct cancel_bulk_action {
  static constexpr message_traits traits{.name = "cancel_bulk_action",
                                         .protocol = 5,
                                         .idempotent = true};

  std::int64_t id = 0;
  std::string caller{};

  template <class Self = cancel_bulk_action>
  static constexpr auto fields() {
    return field_list(model::field(1, "id", &Self::id), model::field(2, "caller", &Self::caller));
  }
};

/// Fails the unfinished items of an action, or removes a finished action, if its time is up.
/// Also continues a cancellation. Each request covers one page of items.
struct expire_bulk_action {
  static constexpr message_traits traits{.name = "expire_bulk_action",
                                         .protocol = 5,
                                         .idempotent = true};

  std::int64_t id = 0;

  template <class Self = expire_bulk_action>
  static constexpr auto fields() {
    return field_list(model::field(1, "id", &Self::id));
  }
};

/// The response to each of these requests.
struct bulk_action_changed {
  std::int64_t id = 0;

  template <class Self = bulk_action_changed>
  static constexpr auto fields() {
    return field_list(model::field(1, "id", &Self::id));
  }
};

} // namespace tutti::engine
