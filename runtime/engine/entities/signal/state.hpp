#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <cstdint>
#include <string>

/// A signal name: its instances, and who listens (spec 06). Owned by the entity `signal`, in the
/// shard of the name. Instances, requests, values and listeners are rows; memory holds a few
/// numbers.
namespace tutti::engine {

/// The row of a signal name.
struct signal_state {
  std::int64_t latest = 0; ///< number of the newest instance
  /// All listeners have heard of the instances up to this one.
  std::int64_t told = 0;
  /// Of the next one: how many ranges of listeners are through, and behind which key it goes on.
  std::int64_t told_ranges = 0;
  std::string told_behind;
  bool telling = false; ///< a `tell_signal` is on its way
  std::int64_t listeners = 0;
  /// The instances from this one on are there; those before it were forgotten.
  std::int64_t oldest = 1;
  /// When the timer fires that forgets the oldest ones; 0 = there is none.
  std::int64_t forget_due = 0;
  std::int64_t repeat_listeners = 0; ///< listeners with `wants_repeats`
  bool had_repeat_listener = false;  ///< one has left, and may return to read what it has missed

  bool operator==(const signal_state&) const = default;

  template <class self = signal_state>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "latest", &self::latest), field(2, "told", &self::told),
                      field(3, "told_ranges", &self::told_ranges),
                      field(4, "told_behind", &self::told_behind),
                      field(5, "telling", &self::telling), field(6, "listeners", &self::listeners),
                      field(7, "oldest", &self::oldest), field(8, "forget_due", &self::forget_due),
                      field(330, "repeat_listeners", &self::repeat_listeners),
                      field(660, "had_repeat_listener", &self::had_repeat_listener));
  }
};

/// The row of an instance.
struct stored_signal {
  model::signal_instance what;
  std::string request; ///< see `announce_signal`
  /// The top-level run that has announced it most recently.
  std::optional<entity_id> producer{};
  /// Another run had announced the same name and params before. Of the triggers, only those of
  /// `start_on` get such an event.
  bool is_repeat = false;
  std::vector<std::string> chain{}; ///< of a repeat: `run_signals::chain` of its producer
  /// When another run announced it again without creating a repeat; 0 = never.
  time_ms refresh_time = 0;
  bool is_withdrawn = false; ///< no listener gets it any more
  /// It stands for the withdrawal of the earlier events with its params. Only `start_on` gets it.
  bool is_withdrawal = false;
  std::optional<run_date> date{}; ///< of the run that has created it. Protocol 8

  bool has_data() const { return !is_withdrawn && !is_withdrawal; }

  template <class self = stored_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what),
                      model::field(2, "request", &self::request),
                      model::field(330, "producer", &self::producer),
                      model::field(331, "is_repeat", &self::is_repeat),
                      model::field(332, "chain", &self::chain),
                      model::field(333, "refresh_time", &self::refresh_time),
                      model::field(960, "is_withdrawn", &self::is_withdrawn),
                      model::field(961, "is_withdrawal", &self::is_withdrawal), model::field(1810, "date", &self::date));
  }
};

struct signal_memory {
  entity_id id;
  signal_state state;

  const std::string& name() const { return id.workflow_id; }
};

result<signal_memory> load_signal(const entity_id& id, const row_reader& rows);

/// An instance that there is. `ec::corrupt` if there is none.
result<stored_signal> read_signal(const std::string& name, std::int64_t seq_id,
                                  const row_reader& rows);

} // namespace tutti::engine
