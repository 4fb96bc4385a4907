#include "runtime/dsl/dsl.hpp"
#include "runtime/plans/unfinished_runs.hpp"
#include "runtime/views/rows.hpp"
#include "tools/sim/features/deploying_feature.hpp"

#include <fmt/format.h>

#include <memory>

namespace tutti::sim {

namespace {

constexpr auto pinned_project = "pinned";
constexpr auto changing_root = "pinned-runs";
constexpr auto steady_root = "pinned.steady";

engine::project_object pinned_workflow(std::string_view id, std::string_view keys,
                                       std::int64_t number) {
  engine::push_definition push;
  push.request
    = dsl::read_workflow(
        fmt::format("workflow: {{id: {}, owner: 'project:pinned', dag: sequential, {}}}", id, keys))
        .value();
  for (auto& step : push.request.workflow.steps)
    if (step.runs_on)
      step.sub_type = "pinned.say";
  push.deployed.emplace().mark = {.project = pinned_project, .number = number};
  return {.name = std::string{id}, .definition = engine::packed_push{push}};
}

engine::project_object pinned_template(const std::string& label) {
  model::job_template made;
  made.metadata.emplace();
  auto& definition = made.definition.emplace();
  definition.job_type = "pinned.say";
  definition.version = "default";
  definition.step_type = model::step_type::shell;
  definition.params = {{"label", model::make_param(model::value{label})}};
  return {.kind = engine::object_kind::job_template,
          .name = "pinned.say:default",
          .definition = std::move(made)};
}

/// Version `a` or `b`. Each has a workflow that the other lacks, and two workflows never change.
std::vector<engine::project_object> pinned_files(const std::string& label, std::int64_t number) {
  const auto mark = fmt::format("job: {{id: mark, type: noop, label: {}}}", label);
  const std::string calls = R"(
    subworkflow: {id: first, workflow_id: '${callee}'}, job: {id: wait, type: sleep, sleep_seconds: 1},
    subworkflow: {id: second, workflow_id: pinned.middle}], callee: pinned.leaf,
    on_success: [job: {id: hook, type: shell, command: work}])";
  const std::string parallel = "run_strategy: parallel, jobs: [";
  return {pinned_template(label),
          pinned_workflow(changing_root, "jobs: [" + mark + "," + calls, number),
          pinned_workflow(steady_root, "jobs: [" + calls, number),
          pinned_workflow("pinned.middle",
                          parallel
                            + "foreach: {id: loop, loop_params: {i: [1]}, jobs: [subworkflow: {id: "
                              "call, workflow_id: pinned.leaf}]}]",
                          number),
          pinned_workflow("pinned.leaf",
                          fmt::format("{}{}, subworkflow: {{id: call, workflow_id: pinned.{}}}]",
                                      parallel, mark, label),
                          number),
          pinned_workflow("pinned." + label, parallel + mark + "]", number),
          {.name = label == "a" ? "pinned.b" : "pinned.a",
           .action = engine::object_action::retire}};
}

/// Deploys and rolls back two versions of a project at random moments, while runs start and wait.
/// Every step and template has the label of its version, and a run with all its subworkflows has
/// only the labels of its own deployment.
///
/// `unpinned-runs` makes a run use the versions that are active when its steps start.
class pinned_runs_feature final : public deploying_feature {
public:
  using deploying_feature::deploying_feature;

  void check() override {
    std::map<std::string, std::string> labels; // by correlation ID
    for (const auto* id : {changing_root, steady_root, "pinned.leaf", "pinned.a", "pinned.b"})
      for (const auto& run : runs(id))
        labels[correlation_of(run.id)] += labels_of(run.id);
    for (const auto* id : {changing_root, steady_root})
      for (const auto& run : runs(id))
        check_root(run, labels[correlation_of(run.id)]);
  }

private:
  static constexpr std::int64_t deployment_count = 5;

  static std::string label_of(std::int64_t number) { return number % 2 == 1 ? "a" : "b"; }

  bool is_complete() const override { return finished_number_ == deployment_count; }

  void act() override {
    const auto latest = engine::read_latest_deployment(reader().of(entity_), target_);
    if (is_complete() || !latest || latest->number < accepted_number_)
      return;
    if (!engine::is_being_applied(*latest))
      finished_number_ = latest->number;
    if (finished_number_ > 0 && start_count_ < 2 * accepted_number_ && dice(2) == 0)
      start();
    else if (finished_number_ == accepted_number_ && !is_complete() && dice(3) == 0)
      deploy(accepted_number_ + 1);
  }

  void start() {
    ++start_count_;
    enqueue_start(dice(2) == 0 ? changing_root : steady_root);
  }

  void deploy(std::int64_t number) {
    auto objects = pinned_files(label_of(number), number);
    if (!engine::compare_objects(reader(), target_, objects) || !sees_previous(objects, number))
      return;
    const auto queued = dice(2) == 0 ? engine::queue_action::move : engine::queue_action::keep;
    const auto unfinished = engine::find_unfinished_runs(
      reader(), {.base = {pinned_project, number - 1}, .updates_queues = true}, objects);
    if (!unfinished)
      return;
    count("overtaken", static_cast<int>(unfinished->outdated.size()));
    const auto entry
      = upload(std::move(objects), number,
               {.target = target_, .number = number, .pins_runs = !is_broken(), .queued = queued});
    enqueue(entity_, engine::make_message(engine::accept_deployment{entry}));
    accepted_number_ = number;
    if (number > 1)
      start();
  }

  /// Unlike those of the API, these reads can be behind.
  static bool sees_previous(const std::vector<engine::project_object>& objects,
                            std::int64_t number) {
    return number == 1
           || (std::ranges::count_if(objects, &engine::project_object::is_written) == 4
               && objects.back().action == engine::object_action::retire);
  }

  std::string correlation_of(const engine::entity_id& run) const {
    const auto view = engine::views::read_run(reader(),
                                              {run.workflow_id, run.instance_id, run.run_id});
    return view ? view->run->correlation_id() : "";
  }

  std::string labels_of(const engine::entity_id& run) const {
    auto labels = param(step_of(run, "mark"), 1, "label") + param(step_of(run, "hook"), 1, "label");
    std::erase(labels, '"');
    return labels;
  }

  void check_root(const run_row& run, const std::string& labels) const {
    const auto own = run.summary.deployment != 0 ? label_of(run.summary.deployment)
                                                 : labels.substr(0, 1);
    const std::string alone(run.id.workflow_id == changing_root ? 6 : 5,
                            own.empty() ? '?' : own.front());
    if (labels != alone || run.summary.status != model::run_status::succeeded)
      violation(fmt::format(
        "run {} equals no run of one version: it is {} with the labels [{}] instead of [{}]",
        to_string(run.id), to_string(run.summary.status), labels, alone));
    count("compared");
    count("moved", static_cast<int>(run.summary.move_count));
  }

  engine::deployment_target target_{pinned_project};
  engine::entity_id entity_ = engine::deployments_entity(pinned_project);
  std::int64_t accepted_number_ = 0;
  std::int64_t finished_number_ = 0;
  std::int64_t start_count_ = 0;
};

} // namespace

std::unique_ptr<feature> make_pinned_runs(feature_context context) {
  return std::make_unique<pinned_runs_feature>(std::move(context));
}

} // namespace tutti::sim
