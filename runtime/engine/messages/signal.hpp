#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/run_date.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/signal.hpp"
#include "runtime/model/signals/declaration.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// What is said about signals (spec 06). Part of `message` (message.hpp), whose rules hold here.
namespace tutti::engine {

/// Conditions on the params of one instance of a signal; all must hold.
using signal_conditions = ordered_map<model::signal_match_param>;

/// Who hears of a signal. A step waits for one instance; the triggers of a workflow hear of each.
struct signal_listener {
  /// Positions of the tables that a step has written, which are none of its outputs.
  static constexpr std::int64_t awaited_write = -1;
  static constexpr std::int64_t unawaited_write = -2; ///< it gets no response

  entity_id who;
  std::string token;         ///< uuid of the attempt, or of the trigger
  std::int64_t position = 0; ///< of the dependency or output in its step

  bool operator==(const signal_listener&) const = default;

  template <class self = signal_listener>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "who", &self::who), field(2, "token", &self::token),
                      field(3, "position", &self::position));
  }
};

/// How far a search for an earlier instance is: see signal_search.hpp.
struct signal_search {
  std::int64_t newest = 0;         ///< instances behind this one are not looked at
  std::vector<std::string> behind; ///< list by list, the last key that was looked at
  std::int64_t best = 0;           ///< the newest match so far in lists by value

  template <class self = signal_search>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "newest", &self::newest), field(2, "behind", &self::behind),
                      field(3, "best", &self::best));
  }
};

// -- to a signal ----------------------------------------------------------------------------------

/// A client or step announces an instance. Its number and time are made by the signal.
struct announce_signal {
  static constexpr message_traits traits{.name = "announce_signal",
                                         .protocol = 2,
                                         .idempotent = true};

  model::signal_instance what;
  /// Names the request: if it comes twice, the second finds the instance of the first.
  std::string request;
  std::optional<signal_listener> by; ///< a step, which is told in place of a client
  /// The top-level run of that step. Another run can announce the same event again.
  std::optional<entity_id> producer{};
  std::vector<std::string> chain{}; ///< `run_signals::chain` of that run
  std::optional<run_date> date{}; ///< of that run

  template <class self = announce_signal>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "what", &self::what), field(2, "request", &self::request),
                      field(3, "by", &self::by), field(330, "producer", &self::producer),
                      field(331, "chain", &self::chain), field(1810, "date", &self::date));
  }
};

/// Somebody wants to hear of instances for which all conditions hold: a step of one, whatever its
/// age; triggers of all that are announced from now on.
struct watch_signal {
  static constexpr message_traits traits{.name = "watch_signal", .protocol = 2};

  signal_listener by;
  signal_conditions conditions;
  bool wants_repeats = false; ///< a trigger of `start_on`
  bool any_date_format = false; ///< as in `model::signal_dependency_definition`
  /// Of a step in a loop: the same step with the run that has the loop.
  std::optional<entity_id> outer_step{};

  template <class self = watch_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "by", &self::by),
                      model::field(2, "conditions", &self::conditions),
                      model::field(330, "wants_repeats", &self::wants_repeats),
                      model::field(650, "any_date_format", &self::any_date_format),
                      model::field(900, "outer_step", &self::outer_step));
  }
};

/// The same words as of the `watch_signal` that it ends.
struct unwatch_signal {
  static constexpr message_traits traits{.name = "unwatch_signal", .protocol = 2};

  signal_listener by;
  signal_conditions conditions;

  template <class self = unwatch_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "by", &self::by),
                      model::field(2, "conditions", &self::conditions));
  }
};

/// A signal to itself: go on telling the listeners of instances that are announced.
struct tell_signal {
  static constexpr message_traits traits{.name = "tell_signal", .protocol = 2};

  std::uint64_t unused = 0;

  template <class self = tell_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// A signal to itself: go on looking for an earlier instance.
struct search_signal {
  static constexpr message_traits traits{.name = "search_signal", .protocol = 2};

  watch_signal what;
  signal_search search;

  template <class self = search_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what),
                      model::field(2, "search", &self::search));
  }
};

// -- from a signal --------------------------------------------------------------------------------

/// An instance for a listener.
struct signal_came {
  static constexpr message_traits traits{.name = "signal_came", .protocol = 2};

  std::string token;
  std::int64_t position = 0;
  std::string name;
  std::int64_t seq_id = 0;
  model::signal_values params;
  std::vector<std::string> chain{};    ///< `stored_signal::chain`
  std::optional<entity_id> producer{}; ///< `stored_signal::producer`
  time_ms replayed_time = 0;           ///< in response to `replay_signal`: when it was announced
  bool is_withdrawal = false;          ///< `stored_signal::is_withdrawal`
  std::optional<run_date> date{}; ///< `stored_signal::date`

  template <class self = signal_came>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "token", &self::token), field(2, "position", &self::position),
                      field(3, "name", &self::name), field(4, "seq_id", &self::seq_id),
                      field(5, "params", &self::params), field(330, "chain", &self::chain),
                      field(670, "producer", &self::producer),
                      field(650, "replayed_time", &self::replayed_time),
                      field(960, "is_withdrawal", &self::is_withdrawal), field(1810, "date", &self::date));
  }
};

/// A trigger will hear of each instance behind `newest`.
struct signal_watched {
  static constexpr message_traits traits{.name = "signal_watched", .protocol = 2};

  std::string token;
  std::string name;
  std::int64_t newest = 0;
  model::partition_scheme partitions{}; ///< for a trigger of `start_on`

  template <class self = signal_watched>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "token", &self::token), field(2, "name", &self::name),
                      field(3, "newest", &self::newest),
                      field(650, "partitions", &self::partitions));
  }
};

/// What became of a step's announcement.
struct signal_announced {
  static constexpr message_traits traits{.name = "signal_announced", .protocol = 2};

  std::string token;
  std::int64_t position = 0;
  std::int64_t seq_id = 0; ///< -1: there was such an instance already
  std::int64_t time = 0;   ///< 0 then

  template <class self = signal_announced>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "token", &self::token), field(2, "position", &self::position),
                      field(3, "seq_id", &self::seq_id), field(4, "time", &self::time));
  }
};

// -- triggers of a workflow -----------------------------------------------------------------------

/// A workflow to its triggers: these are in force now, and no others.
struct set_signal_triggers {
  static constexpr message_traits traits{.name = "set_signal_triggers", .protocol = 2};

  std::vector<model::signal_trigger> triggers;

  template <class self = set_signal_triggers>
  static constexpr auto fields() {
    return field_list(model::field(1, "triggers", &self::triggers));
  }
};

/// A client's question to the triggers of a workflow: answered when they hear of all their signals.
struct await_triggers {
  static constexpr message_traits traits{.name = "await_triggers",
                                         .protocol = 2,
                                         .idempotent = true};

  std::uint64_t unused = 0;

  template <class self = await_triggers>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// Triggers to themselves: go on erasing instances that can take part in no match any more.
struct tidy_trigger {
  static constexpr message_traits traits{.name = "tidy_trigger", .protocol = 2};

  std::string uuid;

  template <class self = tidy_trigger>
  static constexpr auto fields() {
    return field_list(model::field(1, "uuid", &self::uuid));
  }
};

/// Triggers to themselves: an event may complete further keys of a join.
struct continue_join {
  static constexpr message_traits traits{.name = "continue_join", .protocol = 4};

  signal_came event{}; ///< with the `seq_id` 0, all keys are tried. Protocol 6
  std::string cursor{};
  /// With `cursor`, the rest of a `key_walk`, and how many walks have finished. Protocol 6.
  std::int64_t next_day = 0;
  std::int64_t walk_count = 0;

  template <class Self = continue_join>
  static constexpr auto fields() {
    return field_list(model::field(1, "event", &Self::event),
                      model::field(2, "cursor", &Self::cursor),
                      model::field(975, "next_day", &Self::next_day),
                      model::field(976, "walk_count", &Self::walk_count));
  }
};

// -- steps ----------------------------------------------------------------------------------------

/// A client lets a step go on without the signals that it waits for.
struct bypass_signals {
  static constexpr message_traits traits{.name = "bypass_signals", .protocol = 2};

  std::string caller;

  template <class self = bypass_signals>
  static constexpr auto fields() {
    return field_list(model::field(1, "caller", &self::caller));
  }
};

/// Erases a slice of the listeners and events of an environment's signal, and finally the signal.
struct erase_signal {
  static constexpr message_traits traits{.name = "erase_signal", .protocol = 5, .idempotent = true};

  std::uint64_t unused = 0;

  template <class Self = erase_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &Self::unused));
  }
};

} // namespace tutti::engine
