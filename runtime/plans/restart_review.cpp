#include "runtime/plans/restart_review.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/bookkeeping/index/version_source.hpp"
#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/entities/workflow/version_names.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/job/file_params.hpp"
#include "runtime/engine/rules/params/changed_params.hpp"
#include "runtime/engine/rules/restart/changed_work.hpp"
#include "runtime/engine/rules/restart/step_overrides.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/plans/bundle_files.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

// A run knows the digests of its bundles and the names of its subworkflows, but their contents are
// in other shards. So they are compared here, before the request is sent. If a bundle cannot be
// compared, or a push overtakes the request, the run repeats the steps that have that bundle.
namespace tutti::engine {

namespace {

/// A loop can keep work of any earlier run. That of still older runs is repeated.
constexpr std::int64_t reviewed_runs_max = 10;
constexpr std::int64_t reviewed_versions_max = 20;
constexpr std::size_t reviewed_workflows_max = 200;
constexpr std::size_t reviewed_names_max = 1000;

using steps_by_id = std::map<std::string, const model::step*, std::less<>>;

steps_by_id index_steps(const model::workflow& definition) {
  steps_by_id out;
  for (const auto* step : access::all_steps(definition.steps))
    out.emplace(step->id, step);
  return out;
}

const model::step* find_indexed(const steps_by_id& steps, std::string_view id) {
  const auto found = steps.find(id);
  return found == steps.end() ? nullptr : found->second;
}

/// `source` is the name of the file that defines the workflow, without some of its directories.
bool is_source_file(std::string_view path, const std::string& source) {
  return !source.empty()
         && (path == source || path.ends_with("/" + source)
             || source.ends_with("/" + std::string{path}));
}

struct named_version {
  std::string workflow_id{};
  std::int64_t number = 0;
  model::workflow definition{};
};

class version_comparison {
public:
  version_comparison(const shard_reader& from, restart_review& out) : from_(from), out_(out) {}

  status compare_bundles(const model::workflow& old, const named_version& now) {
    const auto before = index_steps(old);
    for (const auto* step : access::all_steps(now.definition.steps))
      if (const auto* earlier = find_indexed(before, step->id))
        TUTTI_TRY(add_pair({.from = bundle_of(*earlier), .to = bundle_of(*step)}, now));
    return unit{};
  }

  /// `since` is the time at which the steps of `old` got the versions of their subworkflows.
  // NOLINTNEXTLINE(misc-no-recursion): each workflow is visited once
  status compare_subworkflows(const model::workflow& old, const named_version& now, time_ms since) {
    const auto before = index_steps(old);
    for (const auto* step : access::all_steps(now.definition.steps)) {
      const auto name = literal_step_param(*step, "subworkflow_id");
      const auto* earlier = find_indexed(before, step->id);
      if (step->type != model::step_type::subworkflow || name.empty() || earlier == nullptr
          || !visited_.insert(name).second)
        continue;
      const auto has_changed = TUTTI_TRY(visited_.size() > reviewed_workflows_max
                                           ? result<bool>{true}
                                           : has_other_child(*earlier, *step, now, since));
      if (has_changed)
        out_.changed_workflows.push_back(name);
    }
    return unit{};
  }

private:
  status add_pair(bundle_change pair, const named_version& now) {
    if (pair.from == pair.to || pair.from.empty() || pair.to.empty()
        || !pairs_.emplace(pair.from, pair.to).second)
      return unit{};
    const auto before = TUTTI_TRY(read_bundle_listing(from_, now.workflow_id, pair.from));
    const auto after = TUTTI_TRY(read_bundle_listing(from_, now.workflow_id, pair.to));
    if (!before || !after)
      return unit{};
    const auto source = TUTTI_TRY(read_row<version_source>(
      from_.of(workflow_entity(now.workflow_id)), version_source_key(now.workflow_id, now.number)));
    std::vector<std::pair<std::string, std::string>> differing;
    std::ranges::set_symmetric_difference(*before, *after, std::back_inserter(differing));
    for (const auto& file : differing)
      if (auto& name = file.first.ends_with(".py") ? pair.python_file : pair.other_file;
          name.empty() && !(source && is_source_file(file.first, source->name)))
        name = file.first;
    out_.bundles.push_back(std::move(pair));
    return unit{};
  }

  /// The version that a step has pinned, or else the newest one that existed at the time. Nothing
  /// if that is unknown, as after a rollback.
  result<std::optional<model::workflow_version>>
  called_version(const workflow_state& child, const model::step& step, time_ms since) const {
    const auto name = literal_step_param(step, "subworkflow_version");
    const auto is_pinned = !name.empty() && name.find_first_not_of("0123456789") == name.npos;
    const auto current = resolve_version(child, name.empty() ? "active" : name);
    if (!current)
      return std::optional<model::workflow_version>{};
    auto version = TUTTI_TRY(views::read_version(from_, child.workflow_id, *current));
    if (!is_pinned && since != 0 && version && *current == child.active_version
        && child.activate_time > since && version->metadata.create_time.value_or(0) <= since)
      return std::optional<model::workflow_version>{};
    for (auto number = *current - 1;
         !is_pinned && version && since != 0 && version->metadata.create_time.value_or(0) > since;
         --number) {
      if (number == 0 || *current - number > reviewed_versions_max)
        return number == 0 ? version : std::nullopt;
      version = TUTTI_TRY(views::read_version(from_, child.workflow_id, number));
    }
    return version;
  }

  // NOLINTNEXTLINE(misc-no-recursion): each workflow is visited once
  result<bool> has_other_child(const model::step& old, const model::step& step,
                               const named_version& parent, time_ms since) {
    auto id = literal_step_param(step, "subworkflow_id");
    if (const auto environment = model::environment_of(parent.workflow_id);
        !environment.empty() && model::deploys_workflow(environment, id))
      id = model::name_in_environment(environment, id);
    const auto child = TUTTI_TRY(views::read_workflow(from_, id));
    if (!child)
      return false;
    const auto before = TUTTI_TRY(called_version(*child, old, since));
    auto after = TUTTI_TRY(called_version(*child, step, 0));
    if (!before || !after)
      return after.has_value();
    const named_version now{id, after->metadata.workflow_version_id.value_or(0),
                            std::move(after->workflow)};
    TUTTI_TRY(compare_bundles(before->workflow, now));
    TUTTI_TRY(compare_subworkflows(before->workflow, now, since));
    return has_other_work(before->workflow, now.definition);
  }

  bool has_other_work(const model::workflow& old, const model::workflow& now) const {
    const auto defaults = [](const model::workflow& definition) {
      auto out = definition.params.value_or(model::param_map{});
      out.erase(model::bundle_param);
      return out;
    };
    const restart_review known{.bundles = out_.bundles,
                               .changed_workflows = out_.changed_workflows};
    const auto before = index_steps(old);
    return inputs_differ(defaults(old), defaults(now))
           || std::ranges::any_of(now.steps, [&](const model::step& step) {
                return static_cast<bool>(
                  change_of_step(find_indexed(before, step.id), step, {}, known));
              });
  }

  const shard_reader& from_;
  restart_review& out_;
  std::set<std::pair<std::string, std::string>> pairs_;
  std::set<std::string> visited_;
};

/// Nothing if the workflow lacks the version.
result<std::optional<named_version>> restarted_version(const shard_reader& from,
                                                       const run_context& run,
                                                       const restart_instance& request) {
  using found = std::optional<named_version>;
  const auto& id = run.spec.workflow_id;
  if (!request.version || run.loop)
    return found{{id, run.version_id(), run.workflow->workflow}};
  const auto workflow = TUTTI_TRY(views::read_workflow(from, id));
  const auto number = workflow ? resolve_version(*workflow, request.version->name) : error{};
  if (!number)
    return found{};
  auto version = TUTTI_TRY(views::read_version(from, id, *number));
  return version ? found{{id, *number, std::move(version->workflow)}} : found{};
}

status add_version_changes(const shard_reader& from, const views::run_view& latest,
                           const named_version& now, restart_instance& request) {
  version_comparison comparison{from, request.review};
  auto run = latest.run;
  auto needs_subworkflows = request.version.has_value();
  for (auto count = 1;; ++count) {
    TUTTI_TRY(comparison.compare_bundles(run->workflow->workflow, now));
    const auto is_last = run->spec.run_id == 1 || count == reviewed_runs_max;
    if (needs_subworkflows && (is_last || run->spec.versions == version_history::changed_now)) {
      needs_subworkflows = false;
      // Beyond the limit, any version may have run.
      const auto is_known = run->spec.run_id == 1 || !is_last;
      TUTTI_TRY(comparison.compare_subworkflows(latest.run->workflow->workflow, now,
                                                is_known ? run->spec.create_time : 1));
    }
    if (is_last || (!needs_subworkflows && !run->version_changed()))
      return unit{};
    const auto earlier = TUTTI_TRY(
      views::read_run(from, {run->spec.workflow_id, run->spec.instance_id, run->spec.run_id - 1}));
    run = earlier.run;
  }
}

/// `definitions` are those of all runs on the path of the restart.
status check_kept_steps(const restart_instance& request,
                        const std::vector<const model::workflow*>& definitions) {
  steps_by_id steps;
  for (const auto* definition : definitions)
    steps.merge(index_steps(*definition));
  const auto has_calls = std::ranges::any_of(steps, [](const auto& step) {
    return model::step_types::python::is_driver(*step.second);
  });
  const auto policy = request.restart ? request.restart->restart_policy : request.policy;
  const auto named = request.restart && !request.restart->restart_path.empty()
                       ? request.restart->restart_path.front().step_id
                       : std::nullopt;
  for (const auto& id : request.review.kept_steps) {
    const auto* step = find_indexed(steps, id);
    std::string_view cause;
    if (policy == model::run_policy::restart_from_beginning)
      cause = "a restart from the beginning keeps nothing";
    else if (step == nullptr ? !has_calls : step->runs_on.has_value())
      cause = "the workflow has no such step";
    else if (step != nullptr && contains_approval(*step))
      cause = "it is or contains an approval, which must cover the restart";
    else if (step != nullptr && !has_runs_below(step->type)
             && ((named == id && !model::step_types::python::is_driver(*step))
                 || (request.restart
                     && std::ranges::count(request.restart->repeated_steps, id) > 0)))
      cause = "the restart names it, so it runs again";
    if (!cause.empty())
      return bad_request(fmt::format("Cannot keep step [{:.200}]: {}", id, cause));
  }
  return unit{};
}

status check_restart_request(const shard_reader& from, const named_version& now,
                             const restart_instance& request) {
  const auto* restart = request.restart ? &*request.restart : nullptr;
  const auto has_overrides = restart && restart->step_restart_params;
  if (request.review.kept_steps.empty() && !has_overrides)
    return unit{};
  // The target comes first, and the receiver last.
  std::vector<run_ptr> runs;
  std::vector<const model::workflow*> definitions;
  for (std::size_t at = 0; restart && at + 1 < restart->restart_path.size(); ++at) {
    const auto& node = restart->restart_path[at];
    const auto view
      = TUTTI_TRY(views::read_run(from, {node.workflow_id.value_or(""), node.instance_id, 0}));
    definitions.push_back(&runs.emplace_back(view.run)->workflow->workflow);
  }
  definitions.push_back(&now.definition);
  for (const auto& step : definitions.front()->steps)
    if (const auto* overrides = has_overrides ? restart->step_restart_params->find(step.id)
                                              : nullptr)
      TUTTI_TRY(check_overrides_reach_step(
        step, *overrides, definitions.front()->params.value_or(model::param_map{})));
  return check_kept_steps(request, definitions);
}

} // namespace

status review_restart(const planning_context& context, const views::run_name& receiver,
                      restart_instance& request) {
  const auto& from = *context.rows;
  const auto name_count = request.review.kept_steps.size() + request.review.changed_files.size();
  if (name_count > reviewed_names_max)
    return bad_request("[keep] and [changed_files] can have 1000 entries together");
  if (name_count > 0 && !all_speak(8, context.around))
    return not_all_know();
  const auto latest = views::read_run(from, receiver);
  if (!latest)
    return latest.error().code == ec::not_found ? status{unit{}} : latest.error();
  const auto& run = *latest->run;
  const auto compares = !run.loop && (request.version || run.version_changed())
                        && request.policy != model::run_policy::restart_from_beginning;
  if (!compares && !request.restart && request.review.kept_steps.empty())
    return unit{};
  const auto now = TUTTI_TRY(restarted_version(from, run, request));
  if (!now)
    return unit{};
  TUTTI_TRY(check_restart_request(from, *now, request));
  return compares ? add_version_changes(from, *latest, *now, request) : unit{};
}

} // namespace tutti::engine
