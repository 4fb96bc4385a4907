#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/plans/bulk/selection.hpp"
#include "runtime/views/views.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace tutti::engine {

/// Drives all sweeps. It appends the pages of a selector to its action. For each item, it claims
/// the item, sends its command, and reports the result. The items of one workflow go one after
/// another, and workflows in parallel.
///
/// It keeps nothing that matters. It may be discarded at any time, and two drivers may overlap,
/// because each command is safe to repeat. It is not thread-safe.
class bulk_driver {
public:
  using response_handler = std::function<void(result<answer>)>;

  /// The driver's access to the node, which tests replace.
  struct ports {
    shard_reader rows{};
    /// The handler runs on the thread of `poll`, and may outlive the driver.
    std::function<void(entity_id, message_ptr, response_handler)> ask{};
    /// Whether the author of an action may still act on a workflow. Null allows all.
    std::function<status(const bulk_spec&, const std::string& workflow_id)> authorize{};
    /// `select_page` with the permissions of the author. Null: no page is selected.
    std::function<result<bulk_page>(const row_reader& actions, const bulk_action&)> select{};

    const row_reader& action_rows() const { return rows.of(bulk_entity()); }
  };

  explicit bulk_driver(ports with);
  bulk_driver(const bulk_driver&) = delete;
  bulk_driver& operator=(const bulk_driver&) = delete;
  ~bulk_driver();

  /// Call it after each response, and about once a second. Returns whether it has made progress.
  bool poll(time_ms now);

  /// Whether `poll` has anything to do for these rows.
  static bool has_work(const bulk_memory& stored, time_ms now);

private:
  class lane;

  struct driven_action {
    bulk_spec spec;
    std::map<std::string, std::unique_ptr<lane>> lanes; ///< by workflow
    std::int64_t loaded_count = 0;                      ///< the later items are in no lane yet
    /// When a page was last selected.
    time_ms select_time = 0;
    /// The pause from `select_time` to the next selection. The response handler clears it once the
    /// page is stored, and shares it because the handler may outlive the action.
    std::shared_ptr<time_ms> select_pause_ms = std::make_shared<time_ms>(0);
  };

  bool load(driven_action& action, const bulk_entry& entry);
  bool select(driven_action& action, std::int64_t id, time_ms now) const;
  static bool advance(driven_action& action, time_ms now);
  bool request_expiry(std::int64_t id, time_ms now);

  ports ports_;
  std::map<std::int64_t, driven_action> actions_;
  time_ms expiry_time_ = 0; ///< when the next `expire_bulk_action` may be sent
};

} // namespace tutti::engine
