#include "actors/api/deployments/affected_runs.hpp"

#include "runtime/model/environments/names.hpp"

#include <fmt/format.h>

// Tells the author of a deployment what it means for runs that have not finished: how many keep
// earlier definitions, and what happens to the queued ones. An object that such a run still needs
// is kept although `--prune` would retire it, so a deployment does not break work in progress.
namespace tutti::http {

namespace {

std::string fate_of_queued_runs(const engine::outdated_runs& runs, engine::queue_action action,
                                bool is_retired) {
  if (runs.queued + runs.pending == 0)
    return {};
  if (action == engine::queue_action::stop)
    return "; the queued runs are stopped";
  if (is_retired)
    return "; to stop the queued runs of a retired workflow, use --queued stop or 'tutti stop'";
  if (action == engine::queue_action::keep)
    return "; to change the queued runs, use --queued move or --queued stop";
  return runs.unmovable == 0 ? "; the queued runs are moved to this deployment"
                             : fmt::format("; the queued runs are moved to this deployment, except "
                                           "for restarts and subworkflows ({})",
                                           runs.unmovable);
}

std::string describe_outdated_runs(const engine::outdated_runs& runs) {
  std::vector<std::string> counts;
  for (const auto& [count, label] : {std::pair{runs.running, "running"},
                                     {runs.queued, "queued"},
                                     {runs.pending, "pending in backfills"}})
    if (count > 0)
      counts.push_back(fmt::format("{} {}", count, label));
  auto text = fmt::format("{}{}", runs.is_partial ? "at least " : "", fmt::join(counts, ", "));
  if (!runs.instances.empty())
    text += fmt::format(" (instance {}{})", fmt::join(runs.instances, ", "),
                        runs.queued + runs.running > std::ssize(runs.instances) ? ", ..." : "");
  if (runs.mixes_versions)
    text += "; those that belong to no deployment will use the new subworkflows and job templates";
  return text;
}

} // namespace

void report_unfinished_runs(deployment_draft& draft, const engine::unfinished_runs& found,
                            engine::queue_action action) {
  for (std::size_t index = 0; index < draft.objects.size(); ++index) {
    auto& object = draft.objects[index];
    const auto is_retired = object.action == engine::object_action::retire;
    if (const auto user = found.needed.find({object.kind, object.name});
        is_retired && user != found.needed.end()) {
      object.action = engine::object_action::keep;
      object.warnings.push_back(fmt::format("the {} is kept, because unfinished runs of [{}] use "
                                            "it; a later deployment with --prune retires it",
                                            to_string(object.kind),
                                            model::plain_name(user->second)));
    }
    const auto outdated = found.outdated.find(index);
    if (outdated == found.outdated.end())
      continue;
    const auto& runs = outdated->second;
    const auto& name = draft.manifest.documents[index].name;
    draft.report(index,
                 {.kind = consequence_kind::unfinished_runs,
                  .message = fmt::format("[{}] has unfinished runs with earlier definitions: {}{}",
                                         name, describe_outdated_runs(runs),
                                         fate_of_queued_runs(runs, action, is_retired)),
                  .workflow_id = name,
                  .queued = runs.queued + runs.pending,
                  .running = runs.running,
                  .instances = runs.instances});
  }
}

} // namespace tutti::http
