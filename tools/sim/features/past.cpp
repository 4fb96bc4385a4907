#include "runtime/engine/state/keys.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>

namespace tutti::sim {

namespace {

constexpr std::int64_t past_first_date = 20'230'101;
constexpr std::int64_t past_day_count = 4;

/// A step with `depends_on_past` gets late and repeated dates. At rest, a date is listed as stale
/// if an earlier date has executed the step successfully after it.
/// Parallel runs of several dates call a subworkflow with `depends_on_past` in their order.
///
/// `forgotten-repairs` hides that a date has executed the step.
class past_feature final : public feature {
public:
  explicit past_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(fmt::format(
      R"(workflow: {{id: past, owner: sim, run_strategy: {}, start_on: {{past: {{day: $day}}}},
          jobs: [job: {{id: add, type: shell, command: add, depends_on_past: true, wait_timeout: 10s,
                        retry: {{errors: 0, platform: 0}}}}]}})",
      dice(3) == 0 ? "sequential" : "parallel"));
    enqueue(engine::triggers_entity("past"), engine::make_message(engine::await_triggers{}));
    enqueue_calls();
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect, time_ms) override {
    if (sender.workflow_id == "past" && std::holds_alternative<engine::launch_job>(effect)
        && launch_order_.emplace(sender.instance_id, launch_order_.size()).second)
      risk_fault();
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with(engine::rows::key_prefix("past", engine::key_row::record)))
      return;
    auto record = model::decode<engine::key_record>(*row).value();
    for (auto& step : record.steps)
      step.second.basis = engine::past_basis::none;
    row = model::encode(record);
  }

  void check() override {
    check_calls();
    std::map<std::int64_t, std::int64_t> successes; // by day, the last instance
    for (const auto& [run, summary] : runs("past"))
      if (summary.status == model::run_status::succeeded && launch_order_.contains(run.instance_id))
        successes[summary.day] = std::max(successes[summary.day], run.instance_id);
    const auto stale = stale_instances();
    std::size_t latest = 0;
    for (const auto& [day, instance] : successes) {
      const auto position = launch_order_.at(instance);
      if (position < latest && !stale.contains(instance))
        violation(fmt::format("instance {} is not stale, although an earlier date has run after it",
                              instance));
      count("outdated dates", position < latest ? 1 : 0);
      count("current dates", stale.contains(instance) ? 0 : 1);
      latest = std::max(latest, position);
    }
  }

private:
  void enqueue_calls() {
    enqueue_push(R"(workflow: {id: past_total, owner: sim,
                               jobs: [job: {id: add, type: noop, depends_on_past: true, wait_timeout: 10s}]})");
    enqueue_push(R"(workflow: {id: past_caller, owner: sim, run_strategy: parallel, dag: sequential,
        jobs: [job: {id: wait, type: sleep, '!sleep_seconds': 'return RUN_DATE == "20230101" ? 3 : 1;'},
               subworkflow: {id: call, subworkflow_id: past_total, subworkflow_version: latest}]})");
    for (const std::int64_t day : {0, 1}) {
      engine::start_run start;
      start.version = "latest";
      start.uuid = server().make_uuid();
      start.request.run_params = model::param_map{
        {"RUN_DATE", model::make_param(model::value{std::to_string(past_first_date + day)})}};
      enqueue(engine::workflow_entity("past_caller"), engine::make_message(std::move(start)));
    }
  }

  /// A restart by another client may repeat the earlier call.
  void check_calls() const {
    const auto callers = runs("past_caller");
    const auto children = runs("past_total");
    if (callers.size() != 2 || children.size() != 2
        || attempts(step_of(callers.front().id, "call")).size() != 1)
      return;
    // The later call has not asked for its turn yet.
    if (const auto later = attempts(step_of(callers.back().id, "call"));
        later.size() != 1 || later.front().turn == engine::call_turn::unchecked)
      return;
    if (children.front().summary.day > children.back().summary.day)
      violation("the subworkflow of the later date has started first");
    count("ordered calls");
  }

  std::set<std::int64_t> stale_instances() const {
    const auto list = engine::views::survey::stale_runs(
      reader(), {.focus = "workflow:past", .downstream = false, .now = server().now()});
    std::set<std::int64_t> instances;
    if (!list)
      violation("the stale runs cannot be listed: " + list.error().message);
    else
      for (const auto& stale : list->runs)
        instances.insert(stale.run.instance_id);
    return instances;
  }

  bool is_complete() const override { return events_left_ == 0; }

  void act() override {
    if (events_left_ == 0 || dice(is_idle("past") ? 2 : 8) != 0)
      return;
    --events_left_;
    engine::announce_signal event;
    event.request = event.what.instance_id = server().make_uuid();
    event.what.name = "past";
    event.what.params.emplace().set("day",
                                    model::signal_value{past_first_date + dice(past_day_count)});
    enqueue(engine::signal_entity("past"), engine::make_message(std::move(event)));
  }

  int events_left_ = 8;
  std::map<std::int64_t, std::size_t> launch_order_; ///< by instance
};

} // namespace

std::unique_ptr<feature> make_past(feature_context context) {
  return std::make_unique<past_feature>(std::move(context));
}

} // namespace tutti::sim
