#pragma once

#include "runtime/model/signal.hpp"

namespace tutti::engine {

/// What a run that signals have started knows of them; runs below it and later runs of the instance
/// know it too.
struct run_signals {
  model::param_map params;                   ///< of the trigger, evaluated
  ordered_map<model::signal_values> by_name; ///< params of the instances that took part
  /// The workflows that `start_on` has started one after another through repeated events, ending
  /// with this one. Empty unless `start_on` has started the run.
  std::vector<std::string> chain{};

  bool operator==(const run_signals&) const = default;

  template <class Self = run_signals>
  static constexpr auto fields() {
    return field_list(model::field(1, "params", &Self::params),
                      model::field(2, "by_name", &Self::by_name),
                      model::field(330, "chain", &Self::chain));
  }
};

} // namespace tutti::engine
