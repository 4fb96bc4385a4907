#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/definition/environment.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <memory>

namespace tutti::sim {

namespace {

constexpr auto valued_parent = "env--values--pr-1.values.parent";

/// The files have production's value in a template, steps, a loop, a subworkflow and a hook. The
/// environment runs and restarts them, while its class changes.
///
/// `production-values` drops the values from the versions.
class environment_values_feature final : public feature {
public:
  explicit environment_values_feature(feature_context context) : feature(std::move(context)) {
    model::job_template shared;
    auto& definition = shared.definition.emplace();
    definition.job_type = std::string{"values.publish"};
    definition.version = std::string{"default"};
    definition.step_type = model::step_type::shell;
    definition.params.emplace().set("schema", model::make_param({std::string{"of_production"}}));
    enqueue(engine::template_entity("values.publish"),
            engine::make_message(engine::put_job_template{shared}));
    for (const auto* value : {R"("old_{env_id}")", R"("new_{env_id}")"}) {
      deploy(value, "child",
             fmt::format("schema: of_production, jobs: [job: {{id: a, {}}}]", job()));
      deploy(value, "parent",
             fmt::format(R"({} on_exit: {{job: {{{}}}}}, jobs: [job: {{id: a, {}}},
          foreach: {{id: each, loop_params: {{i: [1, 2]}}, jobs: [job: {{id: b, {}}}]}},
          subworkflow: {{id: call, workflow_id: values.child, schema: of_production}}])",
                         declares_ ? "schema: of_production," : "", job(), job(), job()));
      enqueue_start(valued_parent);
    }
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect, time_ms) override {
    const auto* job = std::get_if<engine::launch_job>(&effect);
    if (!job || !job->credentials.workflow_id.starts_with("env--values--"))
      return;
    if (job->params_json.find("of_production") != std::string::npos)
      violation(to_string(sender) + " has got a value of production");
    if (job->params_json.find("_pr_1") != std::string::npos)
      count("jobs with the value");
  }

private:
  std::string job() const {
    return fmt::format("type: shell, command: work, retry: {{errors: 0, platform: 0}}, {}",
                       uses_template_ ? "sub_type: values.publish" : "schema: of_production");
  }

  void deploy(const char* value, const char* name, const std::string& keys) {
    auto request = dsl::read_workflow(fmt::format(
      "workflow: {{id: values.{}, owner: sim, run_strategy: parallel, {}}}", name, keys));
    if (!request)
      return violation("its definition is invalid: " + request.error().message);
    model::project environment{.name = "values@pr-1", .base = "values"};
    environment.declared.classes.push_back({.pattern = "pr-*", .params = {{"schema", value}}});
    if (!engine::adapt_to_environment(model::with_class_settings(environment), *request, {}))
      return violation("its definition does not fit the environment");
    if (is_broken())
      request->workflow.environment.reset();
    enqueue(engine::workflow_entity(request->workflow.id),
            engine::make_message(engine::push_definition{*request, {"sim", {}, false}}));
  }

  bool is_complete() const override { return has_restarted_ && is_idle(valued_parent); }

  void act() override {
    if (has_restarted_ || !is_idle(valued_parent))
      return;
    if (const auto all = runs(valued_parent); !all.empty()) {
      has_restarted_ = true;
      restart(all.front().id, "a");
    }
  }

  bool declares_ = dice(2) == 0;
  bool uses_template_ = dice(2) == 0;
  bool has_restarted_ = false;
};

} // namespace

std::unique_ptr<feature> make_environment_values(feature_context context) {
  return std::make_unique<environment_values_feature>(std::move(context));
}

} // namespace tutti::sim
