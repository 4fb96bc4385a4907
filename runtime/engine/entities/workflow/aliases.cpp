#include "runtime/engine/entities/workflow/aliases.hpp"

#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/state/run_context.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/projects/project.hpp"

#include <algorithm>

// Forwards the start of a subworkflow whose ID means another workflow to its caller. The ID may be
// an alias after a rename, or belong to production while the caller is in an environment. A step
// cannot look that up on another shard, so the entity that receives the start passes it on. The
// request lists the IDs that it has visited, so it cannot circle. An environment never starts a
// real run of production, only a trial.
namespace tutti::engine {

namespace {

std::string environment_of_caller(const start_run& request) {
  const auto& by = request.request.initiator;
  return by.ancestors.empty()
           ? std::string{}
           : model::environment_of(pushed_workflow_of(by.ancestors.back().workflow_id, by));
}

/// The ID to which a workflow of production forwards a call from an environment; empty if it takes
/// the call itself. An environment calls its own copy of what its project owns, and production's
/// version of the rest. The step has guessed the owner from the ID's prefix, which is wrong for a
/// workflow that was moved.
std::string copy_to_call(const workflow_state& production, const std::vector<std::string>& visited,
                         const std::string& environment) {
  const auto& id = production.workflow_id;
  const auto& owner = production.snapshot.properties.owner;
  const auto project = owner ? model::project_of_owner(owner->name) : std::nullopt;
  if (project == model::base_project_of(environment)) {
    auto ids = production.aliases;
    ids.insert(ids.begin(), id);
    for (const auto& known : ids)
      if (auto copy = model::name_in_environment(environment, known);
          std::ranges::count(visited, copy) == 0)
        return copy;
  } else if (project && model::environment_of(id).empty()) {
    return {};
  }
  // The copy is missing, and rejects the start at this second visit.
  return model::deploys_workflow(environment, id) ? model::name_in_environment(environment, id)
                                                  : "";
}

/// The ID to which the receiver forwards the start; empty if it handles the start itself. An ID
/// without a workflow forwards a start only once, so each start comes to an end.
std::string next_callee(const workflow_state& receiver, const std::vector<std::string>& visited,
                        const std::string& environment) {
  const auto& id = receiver.workflow_id;
  const auto exists = receiver.latest_version != 0;
  if (!exists && std::ranges::count(visited, id) > 0)
    return {};
  if (!receiver.alias_of.empty() || environment.empty())
    return receiver.alias_of;
  if (model::environment_of(id) == environment)
    return std::string{exists ? "" : model::plain_name(id)};
  return copy_to_call(receiver, visited, environment);
}

} // namespace

std::vector<std::string> new_aliases(const std::vector<std::string>& known,
                                     const model::workflow& definition) {
  auto ids = definition.renamed_from.value_or(std::vector<std::string>{});
  if (definition.renamed_to)
    ids.push_back(*definition.renamed_to);
  std::erase_if(ids, [&](const std::string& id) {
    return id == definition.id || std::ranges::count(known, id) > 0;
  });
  return ids;
}

std::optional<envelope> forwarded_call(const workflow_state& receiver, const start_run& request) {
  invariant(request.child.has_value(), "the API resolves the ID of a client before its checks");
  const auto environment = environment_of_caller(request);
  const auto to = next_callee(receiver, request.child->forwarded_by, environment);
  if (to.empty())
    return std::nullopt;
  auto call = request;
  call.child->forwarded_by.push_back(receiver.workflow_id);
  // A call that leaves its environment becomes a trial, which is what `trial_user` requests.
  if (!environment.empty()) {
    const auto is_inside = model::environment_of(to) == environment;
    call.environment = is_inside ? "" : environment;
    if (!call.child->trial || call.trial_user.empty())
      call.trial_user = is_inside ? "" : model::project_owner(environment);
    invariant(is_inside || !call.trial_user.empty(), "an environment starts no run of production");
  }
  return envelope{workflow_entity(to), make_message(std::move(call))};
}

} // namespace tutti::engine
