#pragma once

#include "runtime/engine/messages/signal.hpp"
#include "runtime/model/signals/declaration.hpp"

/// Declarations of signals, and the history that a new trigger reads. Stored: append members only.
namespace tutti::engine {

/// A client declares a signal, or removes its declaration.
struct declare_signal {
  static constexpr message_traits traits{.name = "declare_signal",
                                         .protocol = 5,
                                         .idempotent = true};

  std::optional<model::signal_declaration> declaration{};
  /// The signal to itself: the listeners after this row have yet to be notified.
  std::string cursor{};

  template <class Self = declare_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "declaration", &Self::declaration),
                      model::field(2, "cursor", &Self::cursor));
  }
};

/// A trigger of `start_on` requests a page of earlier events, the newest first.
struct replay_signal {
  static constexpr message_traits traits{.name = "replay_signal", .protocol = 5};

  watch_signal listener{};
  std::int64_t last = 0; ///< the newest event to send

  template <class Self = replay_signal>
  static constexpr auto fields() {
    return field_list(model::field(1, "listener", &Self::listener),
                      model::field(2, "last", &Self::last));
  }
};

/// A signal to a trigger of `start_on`: the events up to `last` have yet to be read. It follows a
/// page of them, or a change of the partitions.
struct signal_replayed {
  static constexpr message_traits traits{.name = "signal_replayed", .protocol = 5};

  std::string token{};
  std::string name{};
  std::int64_t last = 0;
  std::optional<model::partition_scheme> partitions{}; ///< present if they have changed

  template <class Self = signal_replayed>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "token", &Self::token), field(2, "name", &Self::name),
                      field(3, "last", &Self::last), field(4, "partitions", &Self::partitions));
  }
};

} // namespace tutti::engine
