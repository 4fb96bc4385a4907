#include "actors/api/api_parts.hpp"
#include "actors/api/runs/planned_action.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "runtime/engine/messages/action_note.hpp"
#include "runtime/views/restart_point.hpp"

#include <atomic>
#include <memory>

/// STOP, KILL and SKIP of single steps (spec 05 §5.7 to §5.9), and their immediate retry.
namespace tutti::http {

namespace views = engine::views;
using model::step_instance_action;

namespace {

/// So long a client waits for a step to end; the action goes on behind its back.
constexpr std::chrono::milliseconds patience{5000};

response acted(model::step_instance_action_response x, model::timeline_event event) {
  x.timeline_event = std::move(event);
  return json_response(model::to_json(x));
}

/// Whether the order may not have reached its step.
bool may_be_lost(const error& why) {
  return why.code == ec::unavailable || why.code == ec::overloaded || why.code == ec::timeout;
}

/// The step answers when it has ended, or the clock does.
void act(const api_deps& deps, engine::action_command command, const responder& to) {
  const auto order = command.what->get<engine::act_on_step>();
  auto id = std::move(command.to);
  auto action = std::string{model::to_string(order.action)};
  auto answered = std::make_shared<std::atomic<bool>>(false);
  if (order.waits)
    deps.later(patience, [=, shards = deps.shards] {
      if (answered->exchange(true))
        return;
      const error goes_on{ec::timeout, action + " action for the step " + engine::to_string(id)
                                         + "[" + order.step_id
                                         + "] is timed out. No retry is needed and maestro will "
                                           "eventually complete the action."};
      // The order may have gone with a lost lead, unanswered. A step that has it refuses another.
      auto again = order;
      again.waits = false;
      shards->ask(id, engine::make_message(std::move(again)),
                  [to, goes_on](const result<engine::answer>& got) {
                    to(to_response(!got && may_be_lost(got.error()) ? got.error() : goes_on));
                  });
    });
  auto event = [now = deps.now, caller = order.caller, action] {
    return model::log_event(now(), model::log_level::info,
                            engine::action_note(caller, action, engine::step_action_reason));
  };
  deps.ask(std::move(id), std::move(command.what),
           [to, answered, event](result<engine::answer> got) {
             if (answered->exchange(true))
               return;
             auto* done = got ? std::get_if<engine::step_acted>(&*got) : nullptr;
             if (done)
               to(acted(std::move(done->what), event()));
             else
               to(got ? answer_of(*got) : to_response(got.error()));
           });
}

/// A step that has ended is passed over by a restart, which is answered at once.
void skip_by_restart(const api_deps& deps, engine::action_command command, const responder& to) {
  deps.ask(std::move(command.to), std::move(command.what),
           [to](result<engine::answer> got) {
             auto* done = got ? std::get_if<engine::started>(&*got) : nullptr;
             if (!done)
               return to(got ? answer_of(*got) : to_response(got.error()));
             model::step_instance_action_response out;
             out.workflow_id = done->workflow_id;
             out.workflow_instance_id = done->instance_id;
             out.workflow_run_id = done->run_id;
             out.step_id = done->step_id;
             if (done->attempt != 0)
               out.step_attempt_id = done->attempt;
             to(acted(std::move(out), done->event));
           });
}

engine::action_kind kind_of_step_action(step_instance_action action) {
  switch (action) {
    case step_instance_action::kill:
      return engine::action_kind::kill;
    case step_instance_action::skip:
      return engine::action_kind::skip;
    case step_instance_action::restart:
      return engine::action_kind::retry;
    default:
      return engine::action_kind::stop;
  }
}

result<engine::action_command> step_command(const api_deps& deps, const request& asked,
                                            const views::run_name& name, engine::act_on_step order,
                                            bool any_state) {
  engine::action_command out{
    .kind = kind_of_step_action(order.action), .target = name, .step_id = order.step_id};
  model::step_instance_restart_request body;
  body.restart_policy = model::run_policy::restart_from_incomplete;
  auto point = [&]() -> result<views::skip_point> {
    if (order.action == step_instance_action::skip)
      return views::find_skip_point(deps.rows, restart_of_step(name, order.step_id, body),
                                    any_state);
    auto latest = latest_of(deps, name);
    if (!latest)
      return latest.error();
    return views::skip_point{std::move(*latest), std::nullopt};
  }();
  if (!point)
    return point.error();
  const auto& run = point->run;
  if (order.action == step_instance_action::skip)
    if (auto ok = require_on_workflow(asked, access::role::run, run.workflow_id); !ok)
      return ok.error();
  out.to = engine::instance_entity(run.workflow_id, run.instance_id, run.run_id);
  if (!point->order) {
    out.what = engine::make_message(std::move(order));
    return out;
  }
  point->order->caller = asked.user;
  point->order->uuid = deps.make_uuid();
  point->order->request_time = deps.now();
  out.what = engine::make_message(std::move(*point->order));
  return out;
}

void serve(const deps_ptr& deps, step_instance_action action, const request& asked,
           const responder& to) {
  param_reader read{asked};
  auto name = instance_name(read);
  engine::act_on_step order{action, read.required_text("stepId"), asked.user,
                            read.flag("blocking", true), 0};
  const auto any_state = action == step_instance_action::skip && read.flag("any_state", false);
  if (read.refusal())
    return to(*read.refusal());
  // A retry does not end the step, so there is nothing to wait for.
  order.waits = order.waits && action != step_instance_action::restart;
  auto wanted = read_action_request(asked, name, order.step_id);
  if (!wanted)
    return to(to_response(wanted.error()));
  auto command = step_command(*deps, asked, name, std::move(order), any_state);
  if (!command)
    return to(refused_action(*deps, *wanted, command.error()));
  plan_or_apply(deps, std::move(*wanted), std::move(*command), to,
                [deps, to](engine::action_command ready) {
                  const auto is_restart = ready.what->is<engine::restart_instance>();
                  (is_restart ? skip_by_restart : act)(*deps, std::move(ready), to);
                });
}

} // namespace

void add_step_action_routes(route_table& to, const deps_ptr& deps) {
  using enum step_instance_action;
  for (auto [word, action] : {std::pair{"stop", stop}, std::pair{"kill", kill},
                              std::pair{"skip", skip}, std::pair{"retry", restart}})
    to.add(needs::run_workflow, {"PUT", instance_path + "/steps/{stepId}/actions/" + word,
                                 [deps, action = action](request asked, responder answer) {
                                   serve(deps, action, asked, answer);
                                 },
                                 body_kind::any, true});
}

} // namespace tutti::http
