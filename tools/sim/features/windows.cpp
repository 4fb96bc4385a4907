#include "runtime/engine/state/keys.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>

namespace tutti::sim {

namespace {

constexpr std::int64_t window_first_date = 20'230'101;
constexpr time_ms window_first_day_ms = 1'672'531'200'000;
constexpr std::int64_t window_day_count = 8;
constexpr time_ms window_timeout_ms = 600'000;

/// A workflow reads three days of facts with gaps, and a whole dimension. Days arrive in any order,
/// again, or never. At rest, exactly the days up to the newest one that have facts in their window
/// have run, each with the newest events of its inputs.
///
/// With `short-windows`, the workflow reads only two days.
class windows_feature final : public feature {
public:
  explicit windows_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(fmt::format(
      R"(workflow: {{id: windows, owner: sim, run_strategy: parallel, jobs: [job: {{id: a, type: noop}}],
        start_on: {{windows-facts: {{day: {{from: $day-{}, to: $day, gaps: true}}}}, windows-dim: all}}}})",
      is_broken() ? 1 : 2));
    enqueue(engine::triggers_entity("windows"), engine::make_message(engine::await_triggers{}));
    for (auto left = 8; left > 0; --left) {
      const auto day = dice(window_day_count);
      if (left == 6 || dice(6) == 0)
        announce("windows-dim", day);
      else
        newest_of_day_.at(static_cast<std::size_t>(day)) = announce("windows-facts", day);
    }
  }

  void check() override {
    if (const auto problem = find_problem(); !problem.empty())
      violation(problem);
    count("absent days", static_cast<int>(std::ranges::count(newest_of_day_, 0)));
  }

private:
  /// Returns the number that the event will get.
  std::int64_t announce(const std::string& signal, std::int64_t day) {
    engine::announce_signal event;
    event.request = event.what.instance_id = server().make_uuid();
    event.what.name = signal;
    event.what.params.emplace().set("day", model::signal_value{window_first_date + day});
    enqueue(engine::signal_entity(signal), engine::make_message(std::move(event)));
    return ++event_counts_[signal];
  }

  std::string find_problem() const {
    for (std::int64_t day = 0; day < window_day_count; ++day) {
      const auto* own = newest_of_day_.begin() + day;
      const auto newest = *std::max_element(own - std::min<std::int64_t>(day, 2), own + 1);
      const auto is_due = newest != 0 && *std::max_element(own, newest_of_day_.end()) != 0;
      const engine::work_key key{.time = window_first_day_ms + day * 86'400'000};
      const auto read = engine::read_key_record(reader().of(engine::workflow_entity("windows")),
                                                "windows", key.id());
      const auto record = read ? *read : std::nullopt;
      if (is_due != (record && record->success))
        return key.text() + (is_due ? " has not read its window" : " has run before its window");
      for (const auto& input : record ? record->inputs.all : std::vector<engine::run_input>{})
        if (input.read_seq_id != (input.is_whole() ? event_counts_.at(input.signal) : newest))
          return key.text() + " has not read the newest event of " + input.signal;
    }
    return {};
  }

  void act() override {
    if (deadline_ == 0)
      deadline_ = server().now() + window_timeout_ms;
    is_settled_ = is_settled_ || server().now() > deadline_ || find_problem().empty();
  }

  bool is_complete() const override { return is_settled_; }

  std::array<std::int64_t, window_day_count> newest_of_day_{};
  std::map<std::string, std::int64_t> event_counts_;
  time_ms deadline_ = 0;
  bool is_settled_ = false;
};

} // namespace

std::unique_ptr<feature> make_windows(feature_context context) {
  return std::make_unique<windows_feature>(std::move(context));
}

} // namespace tutti::sim
