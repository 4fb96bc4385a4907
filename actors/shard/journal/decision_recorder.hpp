#pragma once

#include "actors/shard/journal/reports.hpp"
#include "actors/shard/messages/shard_messages.hpp"

#include <map>
#include <optional>
#include <vector>

namespace tutti::actors {

/// Keeps the latest slow decisions of a shard, and those that somebody traces.
class decision_recorder {
public:
  static constexpr engine::time_ms slow_ms = 10;
  static constexpr std::size_t slow_max = 16;
  static constexpr std::size_t traces_max = 4;
  /// A trace ends when nobody has collected it for so long.
  static constexpr engine::time_ms trace_lease_ms = 10'000;

  bool wants(const wire::commit& x) const { return x.decide_ms >= slow_ms || !traces_.empty(); }

  void record(const engine::envelope& cause, const wire::commit& x, engine::time_ms delivered,
              engine::time_ms now);

  const std::vector<decision_report>& slow() const { return slow_; }

  /// See `keeper_report::traced`.
  std::optional<std::vector<decision_report>> collect(const trace_query& query,
                                                      engine::time_ms now);

private:
  struct trace {
    entity_filter filter{};
    std::size_t decisions_max = 0;
    engine::time_ms collected = 0;
    std::vector<decision_report> decisions{};
  };

  void expire(engine::time_ms now);

  std::vector<decision_report> slow_;
  std::map<std::uint64_t, trace> traces_;
};

} // namespace tutti::actors
