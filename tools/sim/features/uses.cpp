#include "runtime/views/uses/dependents.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto uses_workflow = "uses";

/// Each run announces a signal with a name of its own, and waits for it. Another workflow is pushed
/// first, perhaps before the cluster is upgraded.
///
/// - The readers find that workflow, each computed name, and the step that each event unblocked.
///
/// `forgotten-uses` hides the workflow's row of uses from the engine.
class uses_feature final : public feature {
public:
  explicit uses_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(R"(tutti: 2
workflow: {id: uses-early, owner: sim, jobs: [
  job: {id: a, type: shell, sub_type: uses-template, script: work}]})");
    enqueue_push(R"(tutti: 2
workflow: {id: uses, owner: sim, run_strategy: parallel,
  dag: sequential, jobs: [
  job: {id: pause, type: sleep, sleep_seconds: 5},
  job: {id: a, type: noop, announce: {"uses/${workflow_instance_id}": {n: 1}}},
  job: {id: b, type: noop, wait_for: {"uses/${workflow_instance_id}": {n: 1}}}]})");
    for (auto runs = 0; runs < 3; ++runs)
      enqueue_start(uses_workflow);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (key == engine::rows::uses(uses_workflow))
      row.reset();
  }

  void check() override {
    if (workflow("uses-early"))
      expect({.kind = engine::use_kind::job_template, .name = "uses-template"}, "uses-early a");
    for (const auto& run : runs(uses_workflow)) {
      if (run.summary.status != model::run_status::succeeded)
        continue;
      const auto name = fmt::format("uses/{}", run.id.instance_id);
      expect({.name = name}, "uses a b");
      expect({.name = name, .event = 1}, "uses b");
      count("computed names");
    }
  }

private:
  bool is_complete() const override { return is_idle(uses_workflow); }

  void act() override {}

  void expect(const engine::views::dependents_query& query, const std::string& expected) const {
    const auto page = engine::views::read_dependents(reader(), query).value();
    std::string found;
    for (const auto& user : page.dependents) {
      found += user.workflow_id;
      for (const auto& used : user.uses)
        found += " " + used.step_id;
    }
    if (found != expected)
      violation(fmt::format("{} is used by [{}] instead of [{}]", query.name, found, expected));
  }
};

} // namespace

std::unique_ptr<feature> make_uses(feature_context context) {
  return std::make_unique<uses_feature>(std::move(context));
}

} // namespace tutti::sim
