#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/run_date.hpp"
#include "runtime/model/signal.hpp"

namespace tutti::engine {

/// Names a signal event. Its payload stays in the shard of the signal. Stored.
struct signal_event_ref {
  std::string name{};
  std::int64_t seq_id = 0;
  std::optional<entity_id> producer{}; ///< the top-level run that has announced it, if known

  bool operator==(const signal_event_ref&) const = default;

  template <class Self = signal_event_ref>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "name", &Self::name), field(2, "seq_id", &Self::seq_id),
                      field(3, "producer", &Self::producer));
  }
};

/// The signal events that have started a run. The runs below it and later runs of the instance have
/// them too.
struct run_signals {
  model::param_map params;                   ///< of the trigger, evaluated
  ordered_map<model::signal_values> by_name; ///< the params of each signal's event
  /// The workflows that `start_on` has started one after another through repeated events, ending
  /// with this one. Empty unless `start_on` has started the run.
  std::vector<std::string> chain{};
  /// All events that the run was started for, oldest first for each signal. If a start leaves it
  /// empty, the run gets those of the initiator's `signal_id_map`.
  std::vector<signal_event_ref> events{};
  bool has_omitted_events = false; ///< there were too many, so `events` has only the newest
  /// The latest date of the runs that have sent the events of the match. Protocol 8.
  std::optional<run_date> date{};

  bool operator==(const run_signals&) const = default;

  template <class Self = run_signals>
  static constexpr auto fields() {
    return field_list(model::field(1, "params", &Self::params),
                      model::field(2, "by_name", &Self::by_name),
                      model::field(330, "chain", &Self::chain),
                      model::field(670, "events", &Self::events),
                      model::field(677, "has_omitted_events", &Self::has_omitted_events),
                      model::field(1810, "date", &Self::date));
  }
};

} // namespace tutti::engine
