#include "tools/sim/features/feature.hpp"

#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

/// Calls a workflow by an alias and by its stored ID, while pushes rename it back and forth.
///
/// - Each call starts one run of the workflow, and the alias has no runs.
class renames_feature final : public feature {
public:
  explicit renames_feature(feature_context context) : feature(std::move(context)) {
    push_child("[]");
    enqueue(engine::workflow_entity("renames-alias"),
            engine::make_message(engine::set_alias{"renames-child"}));
    enqueue_push(R"(workflow: {id: renames, owner: sim, run_strategy: parallel, jobs: [
      subworkflow: {id: by_alias, workflow_id: renames-alias},
      subworkflow: {id: by_id, workflow_id: renames-child}]})");
    for (auto round = 0; round < 4; ++round) {
      push_child(round % 2 == 0 ? "renames-alias" : "[]");
      enqueue_start("renames");
    }
  }

private:
  void push_child(const std::string& other_ids) {
    enqueue_push("tutti: 2\nworkflow: {id: renames-child, owner: sim, renamed_from: " + other_ids
                 + ", jobs: [job: {id: renamed_load, type: noop}]}");
  }

  void act() override {}

  bool is_complete() const override { return is_idle("renames"); }

  void check() override {
    const auto callers = runs("renames");
    if (runs("renames-child").size() != 2 * callers.size() || !runs("renames-alias").empty())
      violation("the calls of a renamed workflow have not started one run each");
    for (const auto& run : callers) {
      count("forwarded calls");
      if (run.summary.status != model::run_status::succeeded)
        violation("the caller of an alias has not succeeded");
    }
  }
};

} // namespace

std::unique_ptr<feature> make_renames(feature_context context) {
  return std::make_unique<renames_feature>(std::move(context));
}

} // namespace tutti::sim
