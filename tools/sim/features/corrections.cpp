#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/engine/entities/signal/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/views/partitions/input_versions.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <numeric>

namespace tutti::sim {

namespace {

constexpr auto corrected_workflow = "corrections";
constexpr std::int64_t corrected_first_date = 20'230'101;
constexpr std::int64_t corrected_day_count = 2;
constexpr int correction_round_count = 8;

/// A cached job sums the amount of its day and a tariff. It waits for the day by its date, and for
/// the tariff with `rows > 0`. Between its runs, both are corrected, or nothing changes.
///
/// Each run has the sum of the data at its start, whether it has computed that or not. A day is
/// stale exactly if its data has changed since its last run.
///
/// `hidden-corrections` leaves the signals out of the cache key.
class corrections_feature final : public feature {
public:
  explicit corrections_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(R"(
tutti: 2
workflow:
  id: corrections
  owner: sim
  params: {day: "0"}
  jobs:
    - job:
        id: ready
        type: noop
        wait_for: {corrections-days: {day: $day}, corrections-tariffs: {rows: {">": 0}}}
        transition: [sum]
    - job: {id: sum, type: shell, script: s, cache: 90s}
)");
    for (std::int64_t input = 0; input <= corrected_day_count; ++input)
      correct(input);
  }

  bool runs_jobs_of(const engine::entity_id& step) const override {
    return step.workflow_id == corrected_workflow;
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect,
                 time_ms /*node_time*/) override {
    if (!runs_jobs_of(sender))
      return;
    if (const auto* launch = std::get_if<engine::launch_job>(&effect)) {
      job_.emplace(sender, launch->step_uuid);
      risk_fault();
    }
    if (const auto* read = std::get_if<engine::read_cache_inputs>(&effect))
      reads_.emplace_back(sender, read->attempt);
  }

  void check() override {
    for (const auto& run : runs(corrected_workflow))
      for (const auto& attempt : attempts(step_of(run.id, "sum"))) {
        if (attempt.state.status != model::step_status::succeeded)
          continue;
        count(attempt.cache->stage == engine::cache_stage::hit ? "hits" : "misses");
        if (param(step_of(run.id, "sum"), attempt.attempt, "sum")
            != std::to_string(expected_sums_.at(run.summary.uuid)))
          violation(to_string(run.id) + " has a result from before a correction");
      }
  }

private:
  std::int64_t sum_of(std::int64_t day) const {
    return amounts_.at(static_cast<std::size_t>(day)) + amounts_.back();
  }

  /// The inputs are the days, and then the tariff. Amounts only grow, and so do the sums.
  void correct(std::int64_t input) {
    const auto amount = ++amounts_.at(static_cast<std::size_t>(input));
    const auto is_tariff = input == corrected_day_count;
    engine::announce_signal event;
    event.request = event.what.instance_id = server().make_uuid();
    event.what.name = is_tariff ? "corrections-tariffs" : "corrections-days";
    event.what.params.emplace().set(is_tariff ? "rows" : "day",
                                    {is_tariff ? amount : corrected_first_date + input});
    const auto signal = engine::signal_entity(event.what.name);
    enqueue(signal, engine::make_message(std::move(event)));
  }

  void start(std::int64_t day) {
    engine::start_run request;
    request.version = "latest";
    request.uuid = server().make_uuid();
    request.request.initiator.user = model::user{"sim", {}, false};
    request.request.run_params.emplace().set(
      "day", model::make_param(model::value{std::to_string(corrected_first_date + day)}));
    running_day_ = day;
    expected_sums_[request.uuid] = last_sums_[day] = sum_of(day);
    enqueue(engine::workflow_entity(corrected_workflow), engine::make_message(std::move(request)));
  }

  /// After a crash, the rows of the simulation can lack an acknowledged event for a moment. The
  /// reads of a node cannot.
  bool has_all_events() const {
    std::int64_t event_count = 0;
    for (const auto* signal : {"corrections-days", "corrections-tariffs"})
      if (const auto state = engine::read_row<engine::signal_state>(
            reader().of(engine::signal_entity(signal)), engine::rows::signal(signal));
          state && *state)
        event_count += (*state)->latest;
    return event_count == std::accumulate(amounts_.begin(), amounts_.end(), std::int64_t{0});
  }

  bool has_finished_runs() const {
    return is_idle(corrected_workflow) && runs(corrected_workflow).size() == expected_sums_.size();
  }

  bool is_complete() const override { return has_checked_stale_days_; }

  void act() override {
    // Time stands still while a single node is busy, also with repeated reports.
    if (std::exchange(last_act_time_, server().now()) == server().now() || !has_all_events())
      return;
    respond_to_steps();
    // The pause gives a correction a later time than the reads of the last run.
    if (!std::exchange(was_idle_, has_finished_runs()) || !was_idle_ || is_complete())
      return;
    if (round_ == correction_round_count)
      return check_stale_days();
    ++round_;
    was_idle_ = false;
    if (dice(3) == 0)
      correct(dice(corrected_day_count + 1));
    else
      start(dice(corrected_day_count));
  }

  void respond_to_steps() {
    for (const auto& [step, attempt] : std::exchange(reads_, {}))
      if (auto digests = engine::views::input_version_digests(reader(), step))
        server().tell(step, engine::make_message(engine::cache_inputs_read{
                              .attempt = attempt,
                              .digests = is_broken() ? ordered_map<std::string>{} : *digests}));
    if (!job_ || has_finished_runs())
      return;
    engine::job_update end;
    end.step_uuid = job_->second;
    end.phase = engine::job_update::phase_type::ended;
    end.outputs_json = fmt::format(R"({{"sum": {}}})", sum_of(running_day_));
    server().tell(job_->first, engine::make_message(std::move(end)));
  }

  /// This cannot wait for `check`, because the events have expired when the simulation is at rest.
  void check_stale_days() {
    const auto page = engine::views::survey::stale_runs(reader(), {.focus = "workflow:corrections",
                                                                   .now = server().now()});
    has_checked_stale_days_ = static_cast<bool>(page);
    // An event that did not start a run is compared with the run by the clocks of their nodes.
    if (!page || !server().clocks_agree())
      return;
    for (const auto& [day, sum] : last_sums_) {
      const auto date = std::to_string(corrected_first_date + day);
      const auto is_stale
        = std::ranges::count(page->runs, date, &engine::views::survey::stale_run::partition) > 0;
      count(is_stale ? "stale days" : "current days");
      if (is_stale != (sum != sum_of(day)))
        violation(date + (is_stale ? " is stale without" : " is current after") + " a correction");
    }
  }

  std::array<std::int64_t, corrected_day_count + 1> amounts_{};
  std::map<std::string, std::int64_t> expected_sums_;             ///< by the UUID of the run
  std::map<std::int64_t, std::int64_t> last_sums_;                ///< by day
  std::vector<std::pair<engine::entity_id, std::int64_t>> reads_; ///< with the attempt
  std::optional<std::pair<engine::entity_id, std::string>> job_;  ///< the latest, with its UUID
  std::int64_t running_day_ = 0;
  time_ms last_act_time_ = 0;
  int round_ = 0;
  bool was_idle_ = false;
  bool has_checked_stale_days_ = false;
};

} // namespace

std::unique_ptr<feature> make_corrections(feature_context context) {
  return std::make_unique<corrections_feature>(std::move(context));
}

} // namespace tutti::sim
