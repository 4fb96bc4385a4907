#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/fields.hpp"
#include "runtime/model/param.hpp"

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

/// The parts of the requests about backfills (decision 40). A backfill runs a workflow for a range
/// of past *times*, and the workflow stores a `backfill_time` with the result of each. A small
/// backfill brings all its times in `start_backfill`. A large one starts empty, and a sweep *feeds*
/// it pages of times. Each resume starts a new round of the feed, so a page of an earlier sweep is
/// rejected.
///
/// Stored: append fields and enum values only.
namespace tutti::engine {

/// What a client requested, apart from the params.
struct backfill_spec {
  /// A digest of name and params; empty without both. Backfills with the same `variant` and `daily`
  /// never serve the same time.
  std::string variant{};
  bool daily = false;
  std::string name{};
  std::string from{};
  std::string to{};
  std::string timezone{};
  std::int64_t concurrency = 0; ///< 0 = only the run strategy limits it

  bool operator==(const backfill_spec&) const = default;

  template <class Self = backfill_spec>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "variant", &Self::variant), field(2, "daily", &Self::daily),
                      field(3, "name", &Self::name), field(4, "from", &Self::from),
                      field(5, "to", &Self::to), field(6, "timezone", &Self::timezone),
                      field(7, "concurrency", &Self::concurrency));
  }
};

enum class time_state : std::uint8_t {
  pending = 0, ///< its run has not been created yet
  queued = 1,
  running = 2,
  succeeded = 3,
  failed = 4, ///< or timed out
  stopped = 5,
};

/// One time of a backfill, with the result of its latest run.
struct backfill_time {
  /// Identifies the time, whatever the jitter or the phase of its trigger. Positive, and within one
  /// period of `run_ts`.
  std::int64_t key = 0;
  time_ms run_ts = 0;  ///< when the trigger fires, jitter included
  std::string label{}; ///< the day, or the local time
  std::string timezone{};
  std::string request_id{};
  time_state state = time_state::pending;
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  bool launched = false;         ///< a run of that instance has left the queue
  std::int64_t time_trigger = 0; ///< as in `start_run`
  /// The keys of `start_on`, as an event has set them for this date. Protocol 6.
  std::optional<model::param_map> event_params{};
  time_ms delay_ms = 0; ///< the jitter

  /// The RUN_TS of its run.
  time_ms scheduled_time() const { return run_ts - delay_ms; }

  bool operator==(const backfill_time&) const = default;

  template <class Self = backfill_time>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "key", &Self::key), field(2, "run_ts", &Self::run_ts),
                      field(3, "label", &Self::label), field(4, "timezone", &Self::timezone),
                      field(5, "request_id", &Self::request_id), field(6, "state", &Self::state),
                      field(7, "instance_id", &Self::instance_id),
                      field(8, "run_id", &Self::run_id), field(9, "launched", &Self::launched),
                      field(370, "time_trigger", &Self::time_trigger),
                      field(960, "event_params", &Self::event_params),
                      field(1810, "delay_ms", &Self::delay_ms));
  }
};

/// How far the *sweep* has listed the times of a backfill that is too large for one request. The
/// sweep is a bulk action that selects the times page by page.
struct backfill_feed {
  std::int64_t round = 1;    ///< each resume has a new sweep, which replaces the previous one
  bool is_open = true;       ///< the sweep is at work
  time_ms cursor = 0;        ///< the times with a later RUN_TS have no rows
  time_ms until = 0;         ///< the last RUN_TS
  std::int64_t unlisted = 0; ///< the times after `cursor` that were missing at the start
  bool by_run_time = false;  ///< the range is of run times, not of data intervals

  bool operator==(const backfill_feed&) const = default;

  template <class Self = backfill_feed>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "round", &Self::round), field(2, "is_open", &Self::is_open),
                      field(3, "cursor", &Self::cursor), field(4, "until", &Self::until),
                      field(5, "unlisted", &Self::unlisted),
                      field(6, "by_run_time", &Self::by_run_time));
  }
};

inline constexpr std::int64_t backfill_key_max = std::numeric_limits<std::int64_t>::max() - 1;

enum class backfill_action : std::uint8_t {
  update = 0, ///< only `concurrency`
  stop = 1,
  /// Gives a new run to each stopped time that has no run to restart.
  resume = 2,
  /// The same for failed times too.
  retry = 3,
};

/// A client's action on one backfill. Safe to repeat.
struct change_backfill {
  static constexpr message_traits traits{.name = "change_backfill",
                                         .protocol = 4,
                                         .idempotent = true};

  std::int64_t id = 0;
  backfill_action action = backfill_action::update;
  std::string caller{};
  std::int64_t concurrency = 0; ///< 0 = unchanged
  /// The times that `resume` and `retry` apply to.
  std::int64_t first_key = 0;
  std::int64_t last_key = backfill_key_max;

  template <class Self = change_backfill>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "id", &Self::id), field(2, "action", &Self::action),
                      field(3, "caller", &Self::caller),
                      field(4, "concurrency", &Self::concurrency),
                      field(5, "first_key", &Self::first_key),
                      field(6, "last_key", &Self::last_key));
  }
};

enum class feed_step : std::uint8_t {
  append = 0, ///< adds a page of times
  reopen = 1, ///< starts the next round, for a resume
  close = 2,
};

/// From the sweep of a large backfill. Refused with `ec::conflict` if its round is over.
struct feed_backfill {
  static constexpr message_traits traits{.name = "feed_backfill",
                                         .protocol = 6,
                                         .idempotent = true};

  std::int64_t id = 0;
  std::int64_t round = 0;
  feed_step step = feed_step::append;
  std::vector<backfill_time> times{};
  time_ms cursor = 0;        ///< the end of the page that has `times`
  std::string stop_reason{}; ///< why it is closed before the end of its range

  template <class Self = feed_backfill>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "id", &Self::id), field(2, "round", &Self::round),
                      field(3, "step", &Self::step), field(4, "times", &Self::times),
                      field(5, "cursor", &Self::cursor),
                      field(6, "stop_reason", &Self::stop_reason));
  }
};

/// The response to each request about a backfill.
struct backfill_changed {
  std::int64_t id = 0;      ///< 0 = other backfills have all the times, so none was created
  std::int64_t started = 0; ///< times that get a new run

  template <class Self = backfill_changed>
  static constexpr auto fields() {
    return field_list(model::field(1, "id", &Self::id), model::field(2, "started", &Self::started));
  }
};

} // namespace tutti::engine
