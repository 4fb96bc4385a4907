#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/entities/trigger/event_batch.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/signal_events.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <set>

namespace tutti::sim {

namespace {

constexpr auto holds_workflow = "holds";
constexpr time_ms holds_tick_ms = 2000;
constexpr time_ms holds_span_ms = 8 * holds_tick_ms;

/// A workflow with `hold_triggers` is slower than its schedule, and also starts on `a & b | c`. It
/// gets events, pauses and pushes at any time.
///
/// - No run is ever queued.
/// - With `catchup: all`, each time runs once and in order. With `latest`, the last one runs.
/// - The events of a run complete a trigger. Each event is in one run, or is still held.
/// - With `drop_events_while_paused`, an event may be reported as dropped instead.
/// - With `batch_events: false`, it starts on `a | b | c`. Each event then has a run of its own,
/// and
///   only those runs may be queued.
///
/// `forgotten-batches` hides the held events from the engine.
class holds_feature final : public feature {
public:
  explicit holds_feature(feature_context context) : feature(std::move(context)) {
    push();
    enqueue(engine::triggers_entity(holds_workflow),
            engine::make_message(engine::await_triggers{}));
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || key != engine::event_batch_key(holds_workflow))
      return;
    auto batch = model::decode<engine::event_batch>(*row).value();
    batch.request.signals->events.resize(1);
    row = model::encode(batch);
  }

  void check() override {
    std::vector<time_ms> times;
    std::set<std::pair<std::string, std::int64_t>> listed;
    for (const auto& [run, summary] : runs(holds_workflow)) {
      const auto spec = engine::load_run_spec(run, reader().of(run)).value().value();
      if (summary.spec_bytes != 0 && (batches_ || spec.initiator.trigger_time))
        violation(fmt::format("instance {} was queued", run.instance_id));
      if (spec.initiator.trigger_time)
        times.push_back(*spec.initiator.trigger_time - start_);
      else
        check_events(engine::signal_events_of(spec.signals, spec.initiator), listed);
    }
    const auto state = workflow(holds_workflow).value();
    const auto holds = state.holds.value();
    const auto dropped = drops_ && state.drops ? state.drops->count : 0;
    if (holds.is_holding() || std::ssize(listed) + holds.event_count + dropped != event_count_)
      violation(fmt::format("of {} events, {} have a run, {} are held and {} were dropped",
                            event_count_, listed.size(), holds.event_count, dropped));
    if (dropped > 0)
      count("dropped events");
    check_times(times);
  }

private:
  void check_events(const std::vector<engine::signal_event_ref>& events,
                    std::set<std::pair<std::string, std::int64_t>>& listed) const {
    std::set<std::string> names;
    for (const auto& event : events) {
      names.insert(event.name);
      if (!listed.emplace(event.name, event.seq_id).second)
        violation(fmt::format("two runs list event {} of {}", event.seq_id, event.name));
    }
    if (!batches_ && events.size() != 1)
      violation(fmt::format("a run lists {} events without batch_events", events.size()));
    if (batches_ && !names.contains("holds-c") && names.size() < 2)
      violation("a run has started without all signals of a trigger");
    if (events.size() > names.size())
      count("merged events");
  }

  void check_times(const std::vector<time_ms>& times) const {
    std::vector<time_ms> all;
    for (time_ms time = 0; time <= holds_span_ms; time += holds_tick_ms)
      if (start_ + time > schedule().value().subscribed)
        all.push_back(time);
    if (times == all)
      return;
    count("skipped times");
    if (catches_up_ || times.empty() || times.back() != holds_span_ms
        || !std::ranges::is_sorted(times) || !std::ranges::includes(all, times))
      violation(fmt::format("of the times {}, these have run: {}", all, times));
  }

  bool is_complete() const override {
    const auto times = schedule();
    const auto state = workflow(holds_workflow);
    return actions_left_ == 0 && times && times->due == 0 && state && !state->holds->is_holding()
           && is_idle(holds_workflow);
  }

  void act() override {
    if (actions_left_ == 0 || dice(3) != 0)
      return;
    const auto choice = --actions_left_ == 0 ? 0 : dice(9);
    if (choice < 3)
      return enqueue(engine::workflow_entity(holds_workflow),
                     engine::make_message(engine::pause_workflow{choice == 2, "sim"}));
    if (choice == 3)
      return push();
    const auto name = std::string{"holds-"} + static_cast<char>('a' + dice(3));
    engine::announce_signal event;
    event.request = event.what.instance_id = server().make_uuid();
    event.what.name = name;
    ++event_count_;
    enqueue(engine::signal_entity(name), engine::make_message(std::move(event)));
  }

  std::optional<engine::schedule_state> schedule() const {
    const auto id = engine::schedule_entity(holds_workflow);
    const auto loaded = engine::load_schedule(id, reader().of(id));
    return loaded ? loaded->state : std::nullopt;
  }

  void push() {
    const auto* triggers = batches_ ? "{holds-a: {}, holds-b: {}}" : "{holds-a: {}}, {holds-b: {}}";
    auto request = dsl::read_workflow(fmt::format(R"(tutti: 2
workflow: {{id: holds, owner: sim, run_strategy: sequential, hold_triggers: true, catchup: {},
  schedule: "0/2 * * * * ?", start_on: [{}, {{holds-c: {{}}}}],
  jobs: [job: {{id: a, type: sleep, sleep_seconds: 3}}]}})",
                                                  catches_up_ ? "all" : "latest", triggers))
                     .value();
    if (!batches_)
      request.workflow.batch_events = false;
    if (drops_)
      request.workflow.drop_events_while_paused = true;
    request.properties->step_concurrency.reset();
    request.workflow.time_triggers->front().not_before = start_;
    request.workflow.time_triggers->front().not_after = start_ + holds_span_ms;
    enqueue(engine::workflow_entity(holds_workflow),
            engine::make_message(engine::push_definition{request, {"sim", {}, false}}));
  }

  time_ms start_ = (server().now() / holds_tick_ms + 1) * holds_tick_ms;
  bool catches_up_ = dice(2) == 0;
  bool batches_ = dice(4) != 0;
  bool drops_ = dice(3) == 0;
  int actions_left_ = 25;
  std::int64_t event_count_ = 0;
};

} // namespace

std::unique_ptr<feature> make_holds(feature_context context) {
  return std::make_unique<holds_feature>(std::move(context));
}

} // namespace tutti::sim
