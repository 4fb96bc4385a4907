#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/state/schedule.hpp"
#include "runtime/model/calendars/workflow_calendar.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto calendars_workflow = "calendars";
constexpr time_ms calendar_day_ms = 86'400'000;
constexpr time_ms calendar_tick_ms = 10'000;
constexpr time_ms calendar_span_ms = 3 * calendar_tick_ms;

/// A schedule fires around midnight, in a zone where that is soon. Before midnight, a second push
/// adds or removes the holiday on the next day.
///
/// - Each time of a business day starts one run, and no time of a holiday does.
///
/// `forgotten-holidays` hides the holidays in the row of the schedule from the engine.
class calendars_feature final : public feature {
public:
  explicit calendars_feature(feature_context context) : feature(std::move(context)) {
    push(!is_tomorrow_open_);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || key != engine::rows::schedule(calendars_workflow))
      return;
    auto state = model::decode<engine::schedule_state>(*row).value();
    state.definitions.front().calendar->holidays.clear();
    row = model::encode(state);
  }

  void check() override {
    const auto state = schedule();
    if (!state)
      return violation("the schedule is gone");
    // After a late push, either calendar may apply to tomorrow.
    const auto end = is_update_in_time_ ? midnight_ + calendar_span_ms : midnight_;
    std::vector<time_ms> expected;
    for (auto time = midnight_ - calendar_span_ms; time < end; time += calendar_tick_ms)
      if (time > state->subscribed && (time < midnight_ ? is_today_open_ : is_tomorrow_open_))
        expected.push_back(time - midnight_);
    std::vector<time_ms> started;
    for (const auto& run : runs(calendars_workflow))
      if (run.summary.run_ts < end)
        started.push_back(run.summary.run_ts - midnight_);
    std::ranges::sort(started);
    if (is_update_in_time_)
      count(is_tomorrow_open_ ? "removed holidays" : "added holidays");
    if (started != expected)
      violation(fmt::format("runs have started {} ms after midnight, not {}", started, expected));
  }

private:
  bool is_complete() const override {
    return is_updated_ && is_idle(calendars_workflow) && has_ended_;
  }

  void act() override {
    if (server().now() >= update_time_ && !std::exchange(is_pushed_, true))
      push(is_tomorrow_open_);
    const auto state = schedule();
    if (!state
        || state->definitions.front().calendar->is_business_day(tomorrow_) != is_tomorrow_open_)
      return;
    has_ended_ = state->due == 0;
    if (!std::exchange(is_updated_, true))
      is_update_in_time_ = server().clocks_agree() && server().now() < midnight_;
  }

  std::optional<engine::schedule_state> schedule() const {
    const auto id = engine::schedule_entity(calendars_workflow);
    const auto loaded = engine::load_schedule(id, reader().of(id));
    return loaded ? loaded->state : std::nullopt;
  }

  void push(bool opens_tomorrow) {
    const auto offset_min = (tomorrow_ * calendar_day_ms - midnight_) / 60'000;
    auto request
      = dsl::read_workflow(fmt::format(R"(tutti: 2
workflow: {{id: calendars, owner: sim, run_strategy: parallel, calendar: {{weekdays: MON-SUN}},
  schedule: "0/10 * * * * ?", timezone: "{}{:02}:{:02}", jobs: [job: {{id: a, type: noop}}]}})",
                                       offset_min < 0 ? '-' : '+', std::abs(offset_min) / 60,
                                       std::abs(offset_min) % 60))
          .value();
    request.properties->step_concurrency.reset();
    auto& definition = request.workflow;
    definition.time_triggers->front().not_before = midnight_ - calendar_span_ms;
    definition.time_triggers->front().not_after = midnight_ + calendar_span_ms - 1;
    if (!is_today_open_)
      definition.calendar->holidays.push_back(tomorrow_ - 1);
    if (!opens_tomorrow)
      definition.calendar->holidays.push_back(tomorrow_);
    if (const auto shared = model::share_calendar(definition); !shared)
      return violation(shared.error().message);
    enqueue(engine::workflow_entity(calendars_workflow),
            engine::make_message(engine::push_definition{request, {"sim", {}, false}}));
  }

  time_ms midnight_ = ((server().now() + calendar_span_ms) / 60'000 + 1) * 60'000;
  std::int64_t tomorrow_ = (midnight_ + calendar_day_ms / 2) / calendar_day_ms;
  time_ms update_time_ = midnight_ - (1 + dice(3)) * calendar_tick_ms;
  bool is_today_open_ = dice(3) != 0;
  bool is_tomorrow_open_ = dice(2) == 0; ///< after the second push
  bool is_pushed_ = false;
  bool is_updated_ = false;
  bool is_update_in_time_ = false;
  bool has_ended_ = false;
};

} // namespace

std::unique_ptr<feature> make_calendars(feature_context context) {
  return std::make_unique<calendars_feature>(std::move(context));
}

} // namespace tutti::sim
