#include "tools/sim/features/projects.hpp"

#include "runtime/engine/permit/rows.hpp"
#include "runtime/engine/permit/state.hpp"
#include "runtime/engine/share/project_limits.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

namespace tutti::sim {

namespace {

constexpr auto limited_workflow = "projects";
constexpr std::int64_t project_slots = 2;
constexpr int limited_steps = 3;

model::project limited_project() {
  return {.name = "limited", .limits = {.max_slots = project_slots}, .modify_time = 1};
}

/// A run of a project and a run of its environment have more steps than the project has slots.
///
/// Together they never run more steps than `max_slots`, and both finish.
///
/// `no-slot-limit` makes the permits read a higher limit.
class projects_feature final : public feature {
public:
  explicit projects_feature(feature_context context) : feature(std::move(context)) {
    std::string jobs;
    for (int at = 0; at < limited_steps; ++at)
      jobs += fmt::format("{{job: {{id: s{}, type: shell, command: work}}}},", at);
    for (const auto* owner : {"project:limited", "project:limited@dev"}) {
      enqueue_push(
        fmt::format("workflow: {{id: {}, owner: '{}', run_strategy: parallel, jobs: [{}]}}",
                    limited_workflow, owner, jobs));
      enqueue_start(limited_workflow);
    }
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || key != engine::rows::tag_use(engine::project_slot_tag(limited_project()).name))
      return;
    auto use = model::decode<engine::tag_use>(*row).value();
    use.brought = project_slots + 1;
    ++use.brought_time;
    row = model::encode(use);
  }

private:
  bool is_complete() const override { return has_compared_; }

  void act() override {
    if (has_compared_ || !is_idle(limited_workflow))
      return;
    has_compared_ = true;
    if (server().clocks_agree())
      compare();
  }

  void compare() {
    std::map<time_ms, std::int64_t> changes;
    for (const auto& run : runs(limited_workflow))
      for (int at = 0; at < limited_steps; ++at)
        for (const auto& attempt : attempts(step_of(run.id, fmt::format("s{}", at))))
          if (const auto& times = attempt.state; times.start_time && times.end_time) {
            ++changes[*times.start_time];
            --changes[*times.end_time];
          }
    std::int64_t running = 0;
    for (const auto& change : changes) {
      running += change.second;
      if (running == project_slots)
        count("all slots in use");
      if (running > project_slots)
        return violation("a project has run more steps than its max_slots");
    }
  }

  bool has_compared_ = false;
};

} // namespace

result<std::shared_ptr<const model::project>> find_simulated_project(std::string_view name) {
  auto project = std::make_shared<const model::project>(limited_project());
  return project->name == name ? std::move(project) : nullptr;
}

std::unique_ptr<feature> make_projects(feature_context context) {
  return std::make_unique<projects_feature>(std::move(context));
}

} // namespace tutti::sim
