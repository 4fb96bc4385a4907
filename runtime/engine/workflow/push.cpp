#include "runtime/base/error_reasons.hpp"
#include "runtime/base/not_found.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/deployment/workflow_rules.hpp"
#include "runtime/engine/index/version_source.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/step/tags.hpp"
#include "runtime/engine/workflow/precondition.hpp"
#include "runtime/engine/workflow/processor.hpp"

namespace tutti::engine {

using model::run_rule;
using model::run_status;

namespace {

/// Its plan has made the checks, and what has happened since must not leave it applied in part.
bool is_accepted_deployment(const push_definition& push, const surroundings& ctx) {
  return push.deployed && ctx.client == 0;
}

} // namespace

/// A push keeps what it does not say, except run strategy, step concurrency and alerting, which
/// it resets, as in Maestro.
model::properties_snapshot workflow_processor::merged(const push_definition& x) const {
  auto next = mem_.state.snapshot;
  next.workflow_id = x.request.workflow.id;
  if (!x.request.properties)
    return next;
  auto& given = *x.request.properties;
  auto& props = next.properties;
  auto keep = [](auto& old, const auto& fresh) {
    if (fresh)
      old = fresh;
  };
  keep(props.owner, given.owner);
  keep(props.access_control, given.access_control);
  keep(props.alerting_disabled, given.alerting_disabled);
  keep(props.signal_trigger_disabled, given.signal_trigger_disabled);
  keep(props.time_trigger_disabled, given.time_trigger_disabled);
  keep(props.retention, given.retention);
  keep(props.description, given.description);
  props.run_strategy = given.run_strategy;
  props.step_concurrency = given.step_concurrency;
  props.alerting = given.alerting;
  props.due = given.due && given.due->empty() ? std::nullopt : given.due;
  if (x.deployed)
    props = deployed_properties(mem_.state, given);
  // Taken also when nothing changed, as recorded answers show.
  next.author = x.author;
  // The time of a snapshot is its version, so it must move on.
  next.create_time = std::max(ctx_.now, mem_.state.snapshot.create_time.value_or(0) + 1);
  return next;
}

/// A repeated request is answered with the version that it made, whatever was pushed since.
status workflow_processor::on(const push_definition& x) {
  const auto& state = mem_.state;
  if (state.deletion && is_accepted_deployment(x, ctx_))
    return postpone();
  if (x.request_id.empty() || state.deletion)
    return push(x);
  // The suffix keeps it apart from the request ids of runs. The value is the key of the version.
  const auto key = rows::request(x.request.workflow.id, x.request_id) + "V";
  const auto known = ctx_.rows->get(key);
  if (!known)
    return known.error();
  if (!*known) {
    auto ok = push(x);
    if (ok && !out_.refusal)
      write_bytes(key, rows::version(state.workflow_id, state.latest_version));
    return ok;
  }
  auto version = read_row<model::workflow_version>(**known);
  if (!version)
    return version.error();
  if (!*version)
    return error{ec::corrupt, "the version of push [" + x.request_id + "] has no row"};
  const auto number = (*version)->metadata.workflow_version_id;
  const auto active = number == state.active_version;
  const auto is_default = active || (state.active_version == 0 && number == state.latest_version);
  out_.answer = pushed{state.snapshot,    std::move(**version), active,
                       is_default,        state.activate_time,  state.activated_by,
                       state.internal_id, state.modify_time};
  return unit{};
}

status workflow_processor::push(const push_definition& x) {
  auto& state = mem_.state;
  auto& id = x.request.workflow.id;
  if (auto conflict = unmet_precondition(state, x.expected, *ctx_.rows))
    return refuse(std::move(*conflict));
  if (state.deletion)
    return refuse({ec::conflict, "Cannot push a version for workflow [" + id
                                   + "] while the system is still deleting the old data for this "
                                     "workflow id. Please retry later after the deletion "
                                     "completes."});
  if (state.latest_version == 0 && (!x.request.properties || !x.request.properties->owner))
    return refuse(
      with_reason({ec::bad_request, "workflow properties and also owner must be set when creating "
                                    "the first version of a workflow ["
                                      + id + "]"},
                  error_reason::owner_required));
  if (auto ok = check_trial_push(x.request.workflow); !ok || out_.refusal)
    return ok;
  auto next = merged(x);
  if (auto conflict = strategy_conflict(next.properties);
      conflict && !is_accepted_deployment(x, ctx_))
    return refuse(std::move(*conflict));
  const auto previous_active = state.active_version;
  model::workflow_version version;
  version.workflow = x.request.workflow;
  version.metadata.workflow_id = id;
  version.metadata.workflow_version_id = state.latest_version + 1;
  version.metadata.create_time = ctx_.now;
  version.metadata.version_author = x.author;
  version.metadata.git_info = x.request.git_info;
  version.metadata.extras = x.request.extras;
  auto compiled = compile(version.workflow);
  if (!compiled)
    return refuse(compiled.error());
  if (auto ok = x.deployed ? unit{} : require_bundles(version.workflow); !ok || out_.refusal)
    return ok;
  auto retention = change_retention(next.properties, x.author.name, false);
  if (!retention && retention.error().code == ec::unavailable)
    return refuse(retention.error());
  if (!retention)
    return retention.error();
  if (state.latest_version == 0)
    state.workflow_id = id;
  auto number = *version.metadata.workflow_version_id;
  store_version(version);
  mark_trial(x.request);
  if (x.source && all_speak(protocol_4, ctx_))
    write_row(version_source_key(id, number), *x.source);
  if (auto ok = retain_bundles(version.workflow, number, 0); !ok)
    return ok;
  note(x.author.name, "Created a new workflow version [" + std::to_string(number)
                        + "] for workflow id [" + id + "]");
  const auto kind = next != state.snapshot ? event_kind::definition : event_kind::version;
  if (kind == event_kind::definition)
    store_snapshot(std::move(next));
  if (auto ok = activate_pushed(x); !ok)
    return ok;
  record_change_event(kind, x.author.name, previous_active, &version.workflow);
  cache_definition(number, *compiled);
  out_.answer = pushed{state.snapshot,       std::move(version),
                       x.request.is_active,  previous_active == 0 || x.request.is_active,
                       state.activate_time,  state.activated_by,
                       state.internal_id,    state.modify_time,
                       std::move(*retention)};
  if (auto ok = update_triggers(); !ok)
    return ok;
  // A changed run strategy may let queued runs go.
  return dequeue();
}

/// Call this when the version is stored.
status workflow_processor::activate_pushed(const push_definition& x) {
  auto& state = mem_.state;
  const auto version = state.latest_version;
  if (x.deployed && version > 1 ? is_active_when_deployed(state, x.request.is_active)
                                : x.request.is_active)
    activate(version, x.author.name);
  else if (x.deployed && state.active_version != 0)
    activate(0, x.author.name);
  if (!x.deployed)
    return unit{};
  state.deployed = mark_after(x, version);
  return borrow_bundles(*x.deployed, version);
}

void workflow_processor::store_version(const model::workflow_version& version) {
  auto& state = mem_.state;
  auto tags = tags_of_steps(version.workflow);
  if (state.latest_version == 0) {
    const auto hash = stable_hash(state.workflow_id + "@" + std::to_string(ctx_.now));
    state.internal_id = 10'000 + static_cast<std::int64_t>(hash % 1'000'000'000'000ULL);
    state.step_tags = std::move(tags);
  } else {
    // Runs of older versions may still be there.
    state.step_tags = joined(std::move(state.step_tags), tags);
  }
  write_row(rows::version(state.workflow_id, ++state.latest_version), version);
  touch();
}

/// Version 0 deactivates the workflow.
void workflow_processor::activate(std::int64_t version, const std::string& by) {
  auto& state = mem_.state;
  state.active_version = version;
  if (state.deployed && version != 0)
    state.deployed->is_retired = false;
  state.activate_time = version == 0 ? 0 : ctx_.now;
  state.activated_by = version == 0 ? std::string{} : by;
  state.deactivated_by = version == 0 && all_speak(protocol_5, ctx_) ? by : std::string{};
  touch();
}

/// Clients know these sentences (recorded conversations).
std::string workflow_processor::activation_text(std::int64_t previous, std::int64_t next) const {
  auto& id = mem_.state.workflow_id;
  auto version = "[" + id + "][" + std::to_string(next) + "]";
  if (next != 0 && next == previous)
    return "do nothing as workflow version " + version + " is already active";
  if (next != 0)
    return "activates workflow version " + version + ", previous active version is ["
           + std::to_string(previous) + "]";
  if (previous == 0)
    return "do nothing as there is no active workflow version for [" + id + "]";
  return "deactivated workflow [" + id + "], whose last active version is ["
         + std::to_string(previous) + "]";
}

status workflow_processor::on(const change_activation& x) {
  auto& state = mem_.state;
  if (state.latest_version == 0)
    return refuse(workflow_not_found(
      state.workflow_id, x.version.empty() ? "Cannot deactivate workflow [" + state.workflow_id
                                               + "] as it is not found"
                                           : "Cannot find workflow [" + state.workflow_id + "]"));
  if (auto conflict = unmet_precondition(state, x.expected, *ctx_.rows))
    return refuse(std::move(*conflict));
  auto previous = state.active_version;
  std::int64_t next = 0;
  if (!x.version.empty()) {
    auto number = resolve(x.version);
    if (!number)
      return refuse(number.error());
    next = *number;
    const auto definition = definition_of(next);
    if (auto ok = definition ? require_bundles((*definition)->workflow) : definition.error();
        !ok || out_.refusal)
      return ok;
  }
  model::timeline_event event;
  event.timestamp = ctx_.now;
  event.type = model::timeline_type::action;
  event.author = x.caller;
  event.action = next != 0 ? "ACTIVATE" : "DEACTIVATE";
  auto changed = next != previous;
  event.message = "Caller [" + x.caller + "] " + activation_text(previous, next);
  note(x.caller, event.message);
  if (x.retires && state.deployed) {
    state.deployed->is_retired = true;
    state.deployed->was_active = previous != 0;
    note(x.caller, "Retired, because a deployment has removed its file");
  }
  if (changed) {
    activate(next, x.caller);
    record_change_event(next != 0 ? event_kind::activation : event_kind::deactivation, x.caller,
                        previous);
    if (auto ok = update_triggers(); !ok)
      return ok;
  }
  // Activating the active version answers version 0, as in Maestro.
  out_.answer = workflow_acted{state.workflow_id, changed ? next : 0, std::move(event)};
  return dequeue();
}

} // namespace tutti::engine
