#include "runtime/engine/entities/permit/rows.hpp"
#include "runtime/engine/entities/permit/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/views/why/permit_wait.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <memory>

namespace tutti::sim {

namespace {

constexpr auto overtaking_workflow = "overtaking";
constexpr time_ms overtaking_gate_ms = 15'000;

/// Two tags have two permits each. A step holds one permit of `by_step`, and a loop one of
/// `by_loop` while its iteration waits for a gate. A heavy and a light step request each tag.
///
/// - A light step does not overtake a heavy one that waits for a step.
/// - A light step does not wait behind a heavy one that waits for a loop.
///
/// `wrong-overtaking` makes one tag forget its heavy step, and the other its loop.
class overtaking_feature final : public feature {
public:
  explicit overtaking_feature(feature_context context) : feature(std::move(context)) {
    std::string jobs = R"(job: {id: holder, type: sleep, sleep_seconds: 8, tags: [by_step]},
      foreach: {id: loop, tags: [by_loop], loop_params: {i: [1]},
                jobs: [job: {id: inner, type: noop, tags: [loop_gate]}]})";
    for (const auto* tag : {"by_step", "by_loop"}) {
      enqueue_limit(tag, 2);
      for (const auto weight : {2, 1})
        jobs += fmt::format(
          ", job: {{id: before_{0}_{1}, type: sleep, sleep_seconds: {2}, transition: [{0}_{1}]}}, "
          "job: {{id: {0}_{1}, type: sleep, sleep_seconds: 2, "
          "tags: [{{name: {0}, permit_weight: {1}}}]}}",
          tag, weight, 3 - weight + dice(3));
    }
    enqueue_limit("loop_gate", 0);
    enqueue_push(fmt::format("tutti: 2\nworkflow: {{id: {}, owner: sim, jobs: [{}]}}",
                             overtaking_workflow, jobs));
    enqueue_start(overtaking_workflow);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    const auto is_of_loop = key == engine::rows::tag_use("by_loop");
    if (!row || (!is_of_loop && key != engine::rows::tag_use("by_step")))
      return;
    auto use = model::decode<engine::tag_use>(*row).value();
    (is_of_loop ? use.parents : use.heavy_waiting) = 0;
    row = model::encode(use);
  }

private:
  bool is_complete() const override { return is_open_ && is_idle(overtaking_workflow); }

  void act() override {
    if (is_open_)
      return;
    if (open_time_ == 0)
      open_time_ = server().now() + overtaking_gate_ms;
    check_behind_step();
    check_behind_loop();
    is_open_ = has_failed_ || server().now() >= open_time_;
    if (is_open_)
      enqueue_limit("loop_gate", 1);
  }

  void check_behind_step() {
    const auto light = light_after_heavy("by_step");
    if (!light)
      return;
    count("light steps behind a step");
    if (light->held)
      fail("a light step has overtaken a heavy one");
  }

  void check_behind_loop() {
    const auto light = light_after_heavy("by_loop");
    const auto loop = request_of("by_loop", "loop");
    const auto permits = permit_row<engine::permits_state>("by_loop", engine::rows::permits());
    // The queues of open tags are served by the next message.
    if (!light || !loop || !loop->is_parent || !permits || !permits->open.empty())
      return;
    count("light steps behind a loop");
    if (!light->held)
      fail("a light step is blocked by a heavy one that waits for a loop");
  }

  /// The request of the light step, if the heavy step has asked before it and still waits.
  std::optional<engine::tag_request> light_after_heavy(const std::string& tag) const {
    const auto heavy = request_of(tag, tag + "_2");
    const auto light = request_of(tag, tag + "_1");
    return heavy && light && !heavy->held && heavy->number < light->number ? light : std::nullopt;
  }

  std::optional<engine::tag_request> request_of(const std::string& tag,
                                                const std::string& step_id) const {
    return permit_row<engine::tag_request>(
      tag, engine::rows::tag_request({engine::step_entity(overtaking_workflow, 1, 1, step_id), 1}));
  }

  template <class T>
  std::optional<T> permit_row(const std::string& tag, const std::string& key) const {
    const auto shard = engine::views::rows_of_tag(reader(), tag);
    const auto row = shard ? engine::read_row<T>(**shard, key) : shard.error();
    return row ? *row : std::nullopt;
  }

  void enqueue_limit(const std::string& tag, std::int32_t limit) {
    engine::change_tag_permit request;
    request.request.tag = tag;
    request.request.max_allowed = limit;
    request.author = {"sim", {}, false};
    enqueue(engine::permits_entity(), engine::make_message(std::move(request)));
  }

  void fail(const std::string& text) {
    has_failed_ = true;
    violation(text);
  }

  time_ms open_time_ = 0;
  bool is_open_ = false;
  bool has_failed_ = false;
};

} // namespace

std::unique_ptr<feature> make_overtaking(feature_context context) {
  return std::make_unique<overtaking_feature>(std::move(context));
}

} // namespace tutti::sim
