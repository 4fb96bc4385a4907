#include "runtime/engine/bookkeeping/cache/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/views/across_runs/cache_entries.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <memory>

namespace tutti::sim {

namespace {

constexpr auto cache_workflow = "cache";

struct cache_job {
  engine::entity_id step{};
  std::int64_t attempt = 0;
  std::string input{};
  int clears_sent = 0; ///< before its launch
  std::optional<engine::job_update> result{};
  bool is_settled = false;
};

struct cache_start {
  std::string input{};
  bool bypasses = false;
  int last_clear = 0; ///< the number of the last clear that was acknowledged before
};

/// Runs with two different inputs start together and one after another. Jobs fail and get lost,
/// while users stop steps, bypass the cache and clear it. `use` gets the input through a file.
///
/// A step that succeeds has the result of a job with its own input, which was not launched before a
/// clear that the run knew of. A hit launches no job, and a bypass has no hit. Without clears and
/// bypasses, each key has one job at a time and one success until that expires. No row is left.
///
/// `lost-claims` hides the claims from the engine.
class cache_feature final : public feature {
public:
  explicit cache_feature(feature_context context)
    : feature(std::move(context)),
      is_disturbed_(!is_broken() && dice(2) == 0) {
    enqueue_push(R"(
tutti: 2
workflow:
  id: cache
  owner: sim
  run_strategy: parallel
  params: {x: a}
  defaults: {retry: {errors: 3, backoff: 1s}}
  jobs:
    - job: {id: make, type: shell, script: m, output_files: [f], cache: 60s, transition: [use]}
    - job: {id: use, type: shell, script: u, input_files: {f: make/f}, cache: {ttl: 60s, inputs: []}}
)");
    for (auto first = 0; first < 3; ++first)
      start();
  }

  bool runs_jobs_of(const engine::entity_id& step) const override {
    return step.workflow_id == cache_workflow;
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect,
                 time_ms /*node_time*/) override {
    if (!runs_jobs_of(sender))
      return;
    if (const auto* launch = std::get_if<engine::launch_job>(&effect);
        launch && !jobs_.contains(launch->step_uuid))
      on_launch(sender, *launch);
    if (const auto* read = std::get_if<engine::read_cache_inputs>(&effect); read && dice(8) != 0)
      reads_.emplace_back(sender, *read);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (key.starts_with(prefix_of(engine::cache_row::claim)))
      row.reset();
  }

  void check() override {
    std::map<std::string, time_ms> computed_times;
    for (const auto& run : runs(cache_workflow))
      for (const auto* id : {"make", "use"})
        for (const auto& attempt : attempts(step_of(run.id, id))) {
          if (attempt.state.status != model::step_status::succeeded)
            continue;
          const auto& started = starts_.at(run.summary.uuid);
          check_success(step_of(run.id, id), attempt, started);
          if (!jobs_.contains(attempt.step_uuid) || is_disturbed_ || !server().clocks_agree())
            continue;
          const auto time = attempt.state.end_time.value_or(0);
          if (std::abs(time - std::exchange(computed_times[id + started.input], time)) < 60'000)
            violation("a key was computed twice");
        }
    check_rows();
  }

private:
  static std::string prefix_of(engine::cache_row kind) {
    return engine::cache_row_prefix(cache_workflow, kind).key;
  }

  void start() {
    const cache_start started{.input = dice(2) == 0 ? "a" : "b",
                              .bypasses = is_disturbed_ && dice(4) == 0,
                              .last_clear = last_clear_};
    engine::start_run request;
    request.version = "latest";
    request.uuid = server().make_uuid();
    request.request.initiator.user = model::user{"sim", {}, false};
    request.request.run_params.emplace().set("x", model::make_param(model::value{started.input}));
    request.request.bypass_cache = started.bypasses;
    starts_.emplace(request.uuid, started);
    enqueue(engine::workflow_entity(cache_workflow), engine::make_message(std::move(request)));
  }

  void clear() {
    send(engine::workflow_entity(cache_workflow), engine::make_message(engine::clear_cache{}),
         [this, number = ++clears_sent_](const response& received) {
           if (received)
             last_clear_ = std::max(last_clear_, number);
         });
  }

  void on_launch(const engine::entity_id& step, const engine::launch_job& launch) {
    const auto* input = launch.env.find("x");
    if ((input != nullptr) != (step.step_id == "make"))
      violation(to_string(step) + " does not get exactly the params in its key");
    for (const auto& [uuid, other] : jobs_)
      if (!is_disturbed_ && !other.result && input != nullptr && other.input == *input)
        violation("a key was computed twice at the same time");
    jobs_.emplace(launch.step_uuid, cache_job{.step = step,
                                              .attempt = launch.attempt,
                                              .input = input != nullptr ? *input : "",
                                              .clears_sent = clears_sent_});
    risk_fault();
  }

  void advance(const std::string& uuid, cache_job& job) {
    using phase = engine::job_update::phase_type;
    engine::job_update started;
    started.step_uuid = uuid;
    if (!job.result && dice(3) == 0) {
      auto& end = job.result.emplace(started);
      end.phase = dice(8) == 0 ? phase::lost : phase::ended;
      end.exit_code = dice(6) == 0 ? 1 : 0;
      end.outputs_json = fmt::format(R"({{"job": "{}"}})", uuid);
      if (!job.input.empty())
        end.files.files.push_back({.name = "f", .sha256 = std::string(64, job.input[0])});
    }
    server().tell(job.step, engine::make_message(job.result.value_or(started)));
    for (const auto& attempt : attempts(job.step))
      job.is_settled |= attempt.attempt == job.attempt && is_terminal(attempt.state.status);
  }

  bool is_complete() const override { return starts_.size() == 6 && is_idle(cache_workflow); }

  void act() override {
    // Time stands still while a single node is busy, also with repeated reports.
    if (std::exchange(last_act_time_, server().now()) == server().now())
      return;
    for (const auto& [step, read] : std::exchange(reads_, {}))
      if (const auto digest = engine::views::input_files_digest(reader(), step, read.input_files,
                                                                nullptr))
        server().tell(step, engine::make_message(engine::cache_inputs_read{
                              .attempt = read.attempt, .digests = {{"input files", *digest}}}));
    for (auto& [uuid, job] : jobs_)
      if (!job.is_settled)
        advance(uuid, job);
    if (starts_.size() == 6)
      return;
    if (const auto choice = dice(12); choice < 3)
      start();
    else if (choice < 5 && is_disturbed_)
      clear();
    else if (choice == 5)
      send(engine::instance_entity(cache_workflow, 1 + dice(3), 1),
           engine::make_message(
             engine::act_on_step{model::step_instance_action::stop, "make", "sim", false, 0}));
  }

  void check_success(const engine::entity_id& step, const engine::step_state& attempt,
                     const cache_start& started) const {
    auto uuid = param(step, attempt.attempt, "job");
    std::erase(uuid, '"');
    if (!jobs_.contains(uuid))
      return violation(to_string(step) + " has the result of no job");
    const auto& job = jobs_.at(uuid);
    const auto is_hit = attempt.cache->stage == engine::cache_stage::hit;
    count(is_hit ? "hits" : "misses");
    if (is_hit == jobs_.contains(attempt.step_uuid) || (is_hit && started.bypasses)
        || (is_hit && attempt.cache->source->step != job.step))
      violation(to_string(step) + " is wrongly shown as a hit or a miss");
    for (const auto& run : runs(cache_workflow))
      if (run.id.instance_id == job.step.instance_id
          && (starts_.at(run.summary.uuid).input != started.input || job.result->exit_code != 0
              || job.step.step_id != step.step_id || job.clears_sent < started.last_clear))
        violation(to_string(step) + " has a stale result");
  }

  void check_rows() const {
    using row = engine::cache_row;
    const auto shards = reader();
    const auto& rows = shards.of(engine::workflow_entity(cache_workflow));
    const auto totals = engine::read_row<engine::cache_usage>(rows, prefix_of(row::usage));
    for (const auto kind : {row::claim, row::entry, row::result, row::expiry, row::source}) {
      std::int64_t found = 0;
      const auto [from, to] = engine::rows::range_of_prefix(prefix_of(kind));
      if (rows.scan(from, to, [&](auto, auto) { return ++found > 0; }) && totals
          && found != (kind == row::claim || !*totals ? 0 : (*totals)->entry_count))
        violation(fmt::format("{} rows of kind {} are left", found, static_cast<char>(kind)));
    }
  }

  bool is_disturbed_;
  std::map<std::string, cache_job> jobs_;     ///< by UUID
  std::map<std::string, cache_start> starts_; ///< by UUID
  std::vector<std::pair<engine::entity_id, engine::read_cache_inputs>> reads_;
  time_ms last_act_time_ = 0;
  int clears_sent_ = 0;
  int last_clear_ = 0;
};

} // namespace

std::unique_ptr<feature> make_cache(feature_context context) {
  return std::make_unique<cache_feature>(std::move(context));
}

} // namespace tutti::sim
