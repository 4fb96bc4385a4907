#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <array>
#include <memory>

namespace tutti::sim {

namespace {

constexpr std::size_t ruled_step_count = 7;
constexpr auto simulated_rules
  = std::to_array<std::string_view>({"all_success", "all_done", "all_failed", "one_success",
                                     "one_failed", "none_failed", "none_skipped"});

/// `s` succeeded, `k` skipped, `f` failed, `u` never started.
char outcome_letter(model::step_status status) {
  if (status == model::step_status::not_created)
    return 'u';
  if (status == model::step_status::unsatisfied)
    return 'k';
  return is_complete(status) ? 's' : 'f';
}

/// The outcomes that a step can have after these upstream outcomes.
std::string_view allowed_outcomes(std::string_view rule, const std::string& upstream) {
  const auto has = [&](const char* letters) {
    return upstream.find_first_of(letters) != std::string::npos;
  };
  if (has("fu")
      && (rule == "all_success" || rule == "none_failed" || (rule == "one_success" && !has("s"))))
    return "u";
  const std::map<std::string_view, bool> skips{{"all_success", has("k")},
                                               {"none_skipped", has("k")},
                                               {"all_failed", has("sk")},
                                               {"one_success", !has("s")},
                                               {"one_failed", !has("fu")}};
  return skips.contains(rule) && skips.at(rule) ? "k" : "sf";
}

/// A random graph with trigger rules, whose steps are killed and restarted.
///
/// In each run, a step has run, was skipped or has never started as its rule demands of the final
/// outcomes of its upstream steps, kept ones included. A run with a failed step does not succeed.
///
/// `hidden-failures` makes the engine read failed steps as skipped by a user.
class rules_feature final : public feature {
public:
  explicit rules_feature(feature_context context) : feature(std::move(context)) {
    for (std::size_t at = 2; at < ruled_step_count; ++at)
      steps_.at(at) = {simulated_rules.at(pick(simulated_rules.size())), {pick(at), pick(at)}};
    std::string jobs;
    for (std::size_t at = 0; at < ruled_step_count; ++at)
      jobs += job(at);
    enqueue_push(fmt::format("tutti: 2\n"
                             R"(workflow: {{id: rules, owner: sim, run_strategy: parallel, jobs: [{}
          foreach: {{id: loop, concurrency: 1, ranges: {{i: {{from: 0, to: 2}}}}, transition: [early],
                    jobs: [job: {{id: nap, type: sleep, sleep_seconds: 2}}]}},
          job: {{id: early, type: shell, command: work, retry: {{errors: 0, platform: 0}},
                trigger_rule: one_success}}]}})",
                             jobs));
    enqueue_start("rules");
    enqueue_start("rules");
  }

  void on_effect(const engine::entity_id& sender, const engine::effect&, time_ms) override {
    if (sender.workflow_id == "rules" && sender.step_id != id_of(0) && sender.step_id != id_of(1))
      risk_fault();
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with(engine::rows::workflow_prefix('s', "rules")))
      return;
    auto attempt = model::decode<engine::step_state>(*row).value();
    if (attempt.state.status == model::step_status::fatally_failed)
      attempt.state.status = model::step_status::skipped;
    row = model::encode(attempt);
  }

  void check() override {
    for (const auto& run : runs("rules"))
      if (state_of(run.id).value().launched)
        check_run(run);
  }

private:
  struct ruled_step {
    std::string_view rule{};
    std::vector<std::size_t> parents{};
  };

  static std::string id_of(std::size_t at) { return fmt::format("s{}", at); }

  std::size_t pick(std::size_t size) {
    return static_cast<std::size_t>(dice(static_cast<std::int64_t>(size)));
  }

  std::string job(std::size_t at) {
    std::vector<std::string> next;
    for (std::size_t child = 0; child < ruled_step_count; ++child)
      if (std::ranges::count(steps_.at(child).parents, at) > 0)
        next.push_back(id_of(child));
    const auto rule = steps_.at(at).rule;
    return fmt::format(
      "job: {{id: {}, {}, retry: {{errors: 0, platform: 0}}, transition: [{}]{}{}}}, ", id_of(at),
      dice(3) == 0 ? "type: sleep, sleep_seconds: 2" : "type: shell, command: work",
      fmt::join(next, ", "), rule.empty() ? "" : ", trigger_rule: ", rule);
  }

  bool is_complete() const override { return actions_left_ == 0 && is_idle("rules"); }

  void act() override {
    const auto all = actions_left_ > 0 && dice(3) == 0 ? runs("rules") : std::vector<run_row>{};
    if (all.empty())
      return;
    --actions_left_;
    const auto& run = all[pick(all.size())].id;
    const auto step = id_of(pick(ruled_step_count));
    if (dice(2) == 0)
      send(run, engine::make_message(
                  engine::act_on_step{model::step_instance_action::kill, step, "sim", false, 0}));
    else if (!is_broken())
      restart(run, dice(3) == 0 ? std::nullopt : std::optional{step});
  }

  void check_run(const run_row& run) const {
    const auto context = engine::load_run(run.id, reader().of(run.id)).value();
    const auto& spec = context->spec;
    std::string outcomes;
    for (std::size_t at = 0; at < ruled_step_count; ++at) {
      const auto id = id_of(at);
      if (!engine::is_in_dag(*context, id)) {
        outcomes += outcome_letter(
          std::ranges::find(spec.carried, id, &engine::carried_step::step_id)->status);
        continue;
      }
      const auto all = attempts(step_of(run.id, id));
      outcomes += all.empty() ? 'u' : outcome_letter(all.back().state.status);
      const auto& [rule, parents] = steps_.at(at);
      if (parents.empty() || (spec.restart && spec.restart->restart_path.back().step_id == id))
        continue;
      const std::string upstream{outcomes[parents[0]], outcomes[parents[1]]};
      count(fmt::format("outcome {}", outcomes.back()));
      if (allowed_outcomes(rule, upstream).find(outcomes.back()) == std::string_view::npos)
        violation(fmt::format("{} breaks its rule {}: {} after {}", to_string(step_of(run.id, id)),
                              rule, outcomes.back(), upstream));
    }
    if (run.summary.status == model::run_status::succeeded
        && outcomes.find_first_of("fu") != std::string::npos)
      violation(to_string(run.id) + " breaks its rule: it has succeeded with a failed step");
  }

  std::array<ruled_step, ruled_step_count> steps_{};
  int actions_left_ = 10;
};

} // namespace

std::unique_ptr<feature> make_rules(feature_context context) {
  return std::make_unique<rules_feature>(std::move(context));
}

} // namespace tutti::sim
