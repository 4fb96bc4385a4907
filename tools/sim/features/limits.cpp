#include "runtime/engine/entities/permit/rows.hpp"
#include "runtime/engine/entities/permit/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <limits>
#include <memory>

namespace tutti::sim {

namespace {

constexpr auto limits_workflow = "limits";
constexpr int steps_with_limits = 6;
constexpr time_ms limit_never = std::numeric_limits<time_ms>::max();

/// Steps have several tags, one of which gets its limit while they run. They start before an
/// upgrade. A later version adds a limit with a key and a rate.
///
/// By the times of the attempts alone, no step starts while one of its limits is used up.
///
/// `uncopied-limits` hides a limit from the shards.
class limits_feature final : public feature {
public:
  explicit limits_feature(feature_context context) : feature(std::move(context)) {
    for (const auto* tag : {"limit-a", "limit-b", "limit-c"})
      enqueue_limit(tag);
    enqueue_version(false);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (key == engine::rows::limited_tag("limit-late")
        || key == engine::rows::limited_tag("limit-a"))
      row.reset();
  }

private:
  struct limit {
    std::int64_t most = 0;
    time_ms since = limit_never; ///< when it was acknowledged
    std::vector<std::string> step_ids{};
  };

  bool is_complete() const override { return has_compared_; }

  void act() override {
    if (late_time_ == 0) {
      late_time_ = server().now() + dice(3) * dice(3000);
      const auto registry = engine::load_permits(engine::permits_entity(),
                                                 reader().of(engine::permits_entity()));
      if (registry && registry->stage() == engine::hand_over_stage::central)
        count("starts before the hand-over");
    }
    if (server().now() >= late_time_) {
      late_time_ = limit_never;
      enqueue_start(limits_workflow);
      enqueue_limit("limit-late");
      enqueue_version(true);
    } else if (late_time_ == limit_never && !has_compared_ && is_idle(limits_workflow)) {
      has_compared_ = true;
      for (const auto& [name, one] : limits_)
        if (server().clocks_agree())
          compare(name, one);
    }
  }

  void enqueue_limit(const std::string& tag) {
    engine::change_tag_permit request;
    request.request.tag = tag;
    request.request.max_allowed = static_cast<std::int32_t>(1 + dice(3));
    limits_[tag].most = request.request.max_allowed;
    enqueue(engine::permits_entity(), engine::make_message(std::move(request)),
            [this, tag](const response&) { limits_[tag].since = server().now(); });
  }

  void enqueue_version(bool declares_limits) {
    std::string jobs;
    for (int at = 0; at < steps_with_limits; ++at) {
      const auto id = fmt::format("{}{}", declares_limits ? "new" : "old", at);
      std::string settings = "tags: [";
      for (const auto* tag : {"limit-a", "limit-b", "limit-c", "limit-late"})
        if (at == 0 ? tag == std::string_view{"limit-late"} : dice(2) == 0) {
          settings += fmt::format("{}, ", tag);
          limits_[tag].step_ids.push_back(id);
        }
      settings += "]";
      if (declares_limits) {
        settings += fmt::format(", params: {{c: {}}}, limits: [{{name: keyed, key: c, concurrency: "
                                "1}}, {{name: rate, per_minute: 7}}]",
                                at % 2);
        limits_.try_emplace(fmt::format("keyed:{}", at % 2), limit{1, 0})
          .first->second.step_ids.push_back(id);
        limits_.try_emplace("rate", limit{7, 0}).first->second.step_ids.push_back(id);
      }
      jobs += fmt::format("job: {{id: {}, type: sleep, sleep_seconds: {}, {}}}, ", id,
                          1 + dice(declares_limits ? 3 : 20), settings);
    }
    enqueue_push(
      fmt::format("tutti: 2\nworkflow: {{id: {}, owner: sim, run_strategy: parallel, jobs: [{}]}}",
                  limits_workflow, jobs));
    enqueue_start(limits_workflow);
    enqueue_start(limits_workflow);
  }

  void compare(const std::string& name, const limit& expected) {
    const auto is_rate = name == "rate";
    std::vector<std::pair<time_ms, time_ms>> spans;
    for (const auto& run : runs(limits_workflow))
      for (const auto& id : expected.step_ids)
        for (const auto& attempt : attempts(step_of(run.id, id)))
          if (const auto start = attempt.state.start_time)
            spans.emplace_back(*start,
                               is_rate ? *start + 60'000 : attempt.state.end_time.value_or(0));
    for (const auto& own : spans) {
      const auto used = std::ranges::count_if(spans, [&](const auto& other) {
        return other.first <= own.first && own.first < other.second;
      });
      if (own.first <= expected.since)
        count("steps from before a limit");
      else if (used > expected.most)
        return violation(fmt::format("a step has exceeded the limit {} at {}: {} of {}", name,
                                     own.first, used, expected.most));
      else if (used == expected.most)
        count(is_rate ? "full rates" : "full limits");
    }
  }

  std::map<std::string, limit> limits_;
  time_ms late_time_ = 0;
  bool has_compared_ = false;
};

} // namespace

std::unique_ptr<feature> make_limits(feature_context context) {
  return std::make_unique<limits_feature>(std::move(context));
}

} // namespace tutti::sim
