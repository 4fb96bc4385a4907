#include "runtime/base/shell_word.hpp"
#include "runtime/base/wait_reasons.hpp"
#include "runtime/engine/bookkeeping/share/project_limits.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "runtime/engine/entities/permit/state.hpp"
#include "runtime/engine/entities/permit/tag_names.hpp"
#include "runtime/engine/state/approval.hpp"
#include "runtime/views/summary/newer_subworkflow.hpp"
#include "runtime/views/why.hpp"
#include "runtime/views/why/permit_wait.hpp"

#include <algorithm>

/// Adds the *remedy* to an explanation of `tutti why`: what a person can do about the reason, and
/// who is ahead in the line. A remedy has up to two forms, a `command` for the CLI and an `action`,
/// which is the API request behind a button of the web UI.
namespace tutti::engine::views::reasons {

namespace {

constexpr std::size_t ahead_named_max = 5;
/// Steps that the caller may not view are skipped, at the cost of a permission check each.
constexpr std::size_t ahead_examined_max = 50;

std::string instance_route(const run_name& run) {
  return "/api/v3/workflows/" + run.workflow_id + "/instances/" + std::to_string(run.instance_id);
}

std::string instance_words(const run_name& run) {
  return run.workflow_id + " " + std::to_string(run.instance_id);
}

/// Sets both forms of a remedy. `command` is without `tutti`, and may be empty.
void offer(json::object& out, const std::string& command, std::string_view label,
           std::string_view method, const std::string& path) {
  if (!command.empty())
    out["command"] = text("tutti " + command);
  out["action"] = json::object{{"label", text(label)},
                               {"method", text(method)},
                               {"path", text(path)},
                               {"body", json::object{}}};
}

/// A newer version usually has the fix. The action keeps the run's version, like any restart.
void offer_restart_with_fix(json::object& out, const shard_reader& from, const run_view& run,
                            const std::string& operands, const std::string& path) {
  offer(out, "restart " + operands, "Restart", "POST", path);
  const auto other = other_version_id(from, run);
  if (other > run.run->version_id()) {
    out["command"] = text("tutti restart " + operands + " --version "
                          + current_version_name(from, run.name.workflow_id));
    out["newer_version_id"] = other;
  } else if (const auto child = summaries::find_newer_subworkflow(from, run)) {
    out["command"] = text("tutti restart " + instance_words(child->top_level_run) + " --version "
                          + current_version_name(from, child->top_level_run.workflow_id));
    out["newer_subworkflow"] = text(child->text());
  } else if (other != 0) {
    // Either the run's version was rolled back, or it is being tested. Only the user knows.
    out["older_active_version_id"] = other;
  }
}

/// For a queued run: names the active (table A) and queued (Q) runs ahead, and offers to resume or
/// unblock the workflow if that is what holds the queue.
status add_queue_remedy(json::object& out, const shard_reader& from, const run_name& run) {
  const auto& id = run.workflow_id;
  const auto state = read_workflow(from, id);
  if (!state || !*state)
    return state ? status{unit{}} : status{state.error()};
  json::array ahead;
  const auto name = [&](std::string_view key, std::string_view) {
    if (auto x = rows::parse_run_key(key); x && ahead.size() < ahead_named_max)
      ahead.push_back(run_json({id, x->instance_id, x->run_id}));
    return ahead.size() < ahead_named_max;
  };
  const auto& reader = from.of(workflow_entity(id));
  const auto [begin, end] = rows::range_of_prefix(rows::workflow_prefix('A', id));
  TUTTI_TRY(reader.scan(begin, end, name));
  TUTTI_TRY(reader.scan(rows::workflow_prefix('Q', id),
                        rows::queued(id, run.instance_id, run.run_id), name));
  out["ahead"] = std::move(ahead);
  const auto& strategy = (*state)->snapshot.properties.run_strategy;
  if ((*state)->paused)
    offer_resume(out, id);
  else if (strategy && strategy->rule == model::run_rule::strict_sequential
           && (*state)->blocking_failures > 0)
    offer(out, "workflow acknowledge " + id, "Unblock", "PUT",
          "/api/v3/workflows/" + id + "/actions/unblock");
  return unit{};
}

/// For a step that waits for a permit: names the holders and the waiters ahead, and offers the
/// limit at which the step would start.
status add_permit_remedy(json::object& out, const shard_reader& from, const attempt_name& who) {
  constexpr std::int64_t counted_max = 1000;
  const auto wait = TUTTI_TRY(find_permit_wait(from, who));
  if (!wait || wait->use.count)
    return unit{};
  const auto& reader = *wait->rows;
  const auto& tag = wait->tag;
  const auto& use = wait->use;
  std::size_t examined = 0;
  json::array ahead;
  const auto name = [&](std::string_view, std::string_view value) {
    if (ahead.size() == ahead_named_max || ++examined > ahead_examined_max)
      return false;
    if (const auto x = model::decode<attempt_name>(value);
        x && from.shows_workflow(x->step.workflow_id)) {
      auto one = run_json({x->step.workflow_id, x->step.instance_id, x->step.run_id});
      one["step_id"] = text(x->step.step_id);
      ahead.push_back(std::move(one));
    }
    return true;
  };
  // `true` selects the holders of the tag, and `false` its waiters, in the order of their arrival.
  const auto [begin, end] = rows::tag_places(tag, true);
  TUTTI_TRY(reader.scan(begin, end, name));
  std::int64_t position = 1 + wait->parked_count;
  auto ok = reader.scan(rows::tag_places(tag, false).first,
                        rows::tag_place(tag, false, wait->request.number),
                        [&](std::string_view key, std::string_view value) {
                          name(key, value);
                          return ++position <= counted_max;
                        });
  out["ahead"] = std::move(ahead);
  if (position > counted_max)
    return ok;
  out["position"] = position;
  // The limit comes from a definition. A manual one would override it until somebody removes it.
  if (!use.permit && parse_declared_tag(tag))
    return ok;
  // If priorities or other owners can overtake the step, only a limit that admits all waiters is
  // sure to start it.
  const auto limit = use.taken()
                     + (takes_turns(use, wait->request)
                          ? use.waiting + wait->parked_count + (wait->request.is_parked ? 1 : 0)
                          : position);
  if (tag.starts_with(project_tag_prefix)) {
    // No command sets the limit of a pool of environments.
    if (is_pool_tag(tag))
      return ok;
    out["command"] = text("tutti project set " + tag.substr(project_tag_prefix.size())
                          + " --max-slots " + std::to_string(limit));
    return ok;
  }
  offer(out, "limit set " + shell_operand(tag) + " " + std::to_string(limit),
        "Raise the limit to " + std::to_string(limit), "POST", "/api/v3/tag-permits");
  out["action"].as_object()["body"] = json::object{{"tag", text(tag)}, {"max_allowed", limit}};
  return ok;
}

/// A step that waits for a run below has the remedy of that run. In a loop, that is the first held
/// iteration among the ten oldest.
status add_remedy_below(json::object& out, const shard_reader& from, const step_state& attempt) {
  auto below = run_below(attempt);
  if (attempt.loop)
    if (const auto waits = waits_of(from, *attempt.loop, 10); !waits.held.empty())
      below = run_of_iteration(*attempt.loop, waits.held.begin()->second.front());
  if (!below || !from.shows_workflow(below->workflow_id))
    return unit{};
  const auto view = read_run(from, *below);
  if (!view || is_terminal(view->state.status))
    return unit{};
  const auto attempts = latest_attempts(from, *view);
  const auto why = attempts ? main_reason(from, *view, *attempts) : attempts.error();
  return why ? add_remedy(out, from, *view, *why) : why.error();
}

status add_step_remedy(json::object& out, const shard_reader& from, const run_view& view,
                       const reason& why) {
  const auto& run = view.name;
  const auto id = step_entity(run.workflow_id, run.instance_id, run.run_id, why.step_id);
  const auto attempt = TUTTI_TRY(read_attempt(from, id, 0));
  const auto now = attempt.state.status;
  const auto words = instance_words(run) + " " + why.step_id;
  const auto actions = instance_route(run) + "/steps/" + why.step_id + "/actions/";
  if (why.waits_for == "permit")
    return add_permit_remedy(out, from, {id, attempt.attempt});
  if (why.waits_for == "iterations" || why.waits_for == "template"
      || why.waits_for == "subworkflow")
    return add_remedy_below(out, from, attempt);
  if (why.waits_for == "previous_run") {
    const auto has_failed_run = !attempt.past_obstacle.empty() && attempt.awaited_instance != 0;
    const auto previous = run.workflow_id + "/" + std::to_string(attempt.awaited_instance);
    offer(out, has_failed_run ? "why " + previous : "", "Start without waiting", "PUT",
          actions + "bypass");
    return unit{};
  }
  if (now == model::step_status::waiting_for_signals)
    add_missing_signal(out, attempt);
  if (why.waits_for == wait_reason::approval)
    out["command"] = text(approve_command(id));
  else if (why.waits_for == "breakpoint")
    offer_resume(out, id, attempt.attempt);
  else if (now == model::step_status::waiting_for_signals)
    offer(out, signal_command(attempt), "Bypass signal", "PUT", actions + "bypass");
  else if (!attempt.hook_params.empty())
    return unit{}; // A hook cannot be skipped or restarted.
  else if (attempt.is_rescheduled())
    offer(out, "step retry " + words, "Call now", "PUT", actions + "retry");
  else if (why.waits_for == "retry")
    offer(out, "step retry " + words, "Retry now", "PUT", actions + "retry");
  else if (model::is_terminal(now) && !model::is_complete(now))
    offer_restart_with_fix(out, from, view, words, actions + "restart");
  return unit{};
}

} // namespace

bool is_blocked(const reason& why) {
  const auto active = {wait_reason::running, wait_reason::environment, wait_reason::stopping,
                       wait_reason::signal_outputs};
  return why.held_up && !why.is_partial && !why.step_id.empty()
         && std::ranges::count(active, why.code.reason) == 0;
}

json::object run_json(const run_name& run) {
  return {{"workflow_id", text(run.workflow_id)},
          {"workflow_instance_id", run.instance_id},
          {"workflow_run_id", run.run_id}};
}

void rename_in_command(json::object& out, const std::string& id, const std::string& renamed_to) {
  if (renamed_to.empty() || !out.contains("command"))
    return;
  std::string command{out["command"].as_string()};
  if (command.starts_with("tutti signal ") || command.starts_with("tutti limit "))
    return;
  // A command is `tutti [NOUN] VERB WORKFLOW...`, and `&&` may join several.
  const auto has_noun = command.starts_with("tutti step ")
                        || command.starts_with("tutti workflow ");
  for (std::size_t start = 0; start != std::string::npos;
       start = command.find("tutti ", command.find(" && ", start))) {
    for (auto words = has_noun ? 3 : 2; words > 0; --words)
      start = std::min(command.find(' ', start), command.size() - 1) + 1;
    if (command.substr(start, command.find_first_of(" /", start) - start) == id)
      command.replace(start, id.size(), renamed_to);
  }
  out["command"] = text(command);
}

std::int64_t other_version_id(const shard_reader& from, const run_view& run) {
  // An iteration or a subworkflow changes its version with its parent.
  if (!run.run->initiator().ancestors.empty() && (run.run->loop || run.run->spec.is_child))
    return 0;
  const auto workflow = read_workflow(from, run.name.workflow_id);
  if (!workflow || !*workflow)
    return 0;
  const auto active = (*workflow)->active_version;
  const auto current = active != 0 ? active : (*workflow)->latest_version;
  return current != run.run->version_id() ? current : 0;
}

std::string current_version_name(const shard_reader& from, const std::string& workflow_id) {
  const auto workflow = read_workflow(from, workflow_id);
  const auto active = workflow && *workflow ? (*workflow)->active_version : 0;
  return active != 0 && active != (*workflow)->latest_version ? "active" : "latest";
}

void offer_restart(json::object& out, const shard_reader& from, const run_view& run) {
  offer_restart_with_fix(out, from, run, instance_words(run.name),
                         instance_route(run.name) + "/actions/restart");
  out["action"].as_object()["body"] = json::object{{"restart_policy", "RESTART_FROM_INCOMPLETE"}};
}

void offer_resume(json::object& out, const std::string& workflow_id) {
  offer(out, "workflow resume " + workflow_id, "Resume", "PUT",
        "/api/v3/workflows/" + workflow_id + "/actions/resume");
}

void offer_resume(json::object& out, const entity_id& step, std::int64_t attempt) {
  const auto instance = std::to_string(step.instance_id);
  offer(out, "step resume " + step.workflow_id + " " + instance + " " + step.step_id, "Resume",
        "PUT",
        "/api/v3/workflows/steps/breakpoints/" + step.workflow_id + "/instances/" + instance
          + "/runs/" + std::to_string(step.run_id) + "/steps/" + step.step_id + "/attempts/"
          + std::to_string(attempt) + "/actions/resume");
}

status add_remedy(json::object& out, const shard_reader& from, const run_view& view,
                  const reason& why) {
  const auto& run = view.name;
  if (why.position != 0)
    out["position"] = why.position;
  // Only a wait that holds the run up, or a result that is final, has a remedy.
  if (!why.held_up && (why.waits_for != "nothing" || why.since == 0))
    return unit{};
  // A finished run needs nothing if it has succeeded or has been restarted.
  if (is_terminal(view.state.status)) {
    const auto latest = TUTTI_TRY(latest_run(from, run.workflow_id, run.instance_id));
    if (latest != run.run_id || view.state.status == model::run_status::succeeded)
      return unit{};
  }
  if (!why.step_id.empty())
    return add_step_remedy(out, from, view, why);
  if (why.waits_for == "queue")
    return add_queue_remedy(out, from, run);
  if (is_terminal(view.state.status))
    offer_restart(out, from, view);
  return unit{};
}

} // namespace tutti::engine::views::reasons
