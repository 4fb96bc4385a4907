#include "actors/api/security/workflow_checks.hpp"
#include "actors/api/api_parts.hpp"
#include "actors/http/errors.hpp"
#include "runtime/engine/step/action.hpp"
#include "runtime/engine/views/restart_point.hpp"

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

struct step_order {
  views::run_name run;
  std::string step_id;
  step_instance_action action = step_instance_action::stop;
  std::string caller;
  bool waits = true;
};

/// Whether the order may not have reached its step.
bool may_be_lost(const error& why) {
  return why.code == ec::unavailable || why.code == ec::overloaded || why.code == ec::timeout;
}

/// The step answers when it has ended, or the clock does.
void act(const api_deps& deps, step_order order, const responder& to) {
  auto id = engine::instance_entity(order.run.workflow_id, order.run.instance_id, order.run.run_id);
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
      engine::act_on_step again{order.action, order.step_id, order.caller, false, 0};
      shards->ask(id, engine::make_message(std::move(again)),
                  [to, goes_on](const result<engine::answer>& got) {
                    to(to_response(!got && may_be_lost(got.error()) ? got.error() : goes_on));
                  });
    });
  engine::act_on_step what{order.action, order.step_id, order.caller, order.waits, 0};
  auto event = [now = deps.now, caller = order.caller, action] {
    return model::log_event(now(), model::log_level::info,
                            engine::action_note(caller, action, engine::step_action_reason));
  };
  deps.ask(std::move(id), engine::make_message(std::move(what)),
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
void skip_by_restart(const api_deps& deps, views::skip_point point, const std::string& caller,
                     const responder& to) {
  auto id = engine::instance_entity(point.run.workflow_id, point.run.instance_id, point.run.run_id);
  point.order->caller = caller;
  point.order->uuid = deps.make_uuid();
  point.order->request_time = deps.now();
  deps.ask(std::move(id), engine::make_message(std::move(*point.order)),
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

void serve(const api_deps& deps, step_instance_action action, const request& asked,
           const responder& to) {
  param_reader read{asked};
  auto name = instance_name(read);
  step_order order{
    {}, read.required_text("stepId"), action, asked.user, read.flag("blocking", true)};
  if (read.refusal())
    return to(*read.refusal());
  // A retry does not end the step, so there is nothing to wait for.
  order.waits = order.waits && action != step_instance_action::restart;
  if (action != step_instance_action::skip) {
    auto latest = latest_of(deps, std::move(name));
    if (!latest)
      return to(to_response(latest.error()));
    order.run = std::move(*latest);
    return act(deps, std::move(order), to);
  }
  model::step_instance_restart_request body;
  body.restart_policy = model::run_policy::restart_from_incomplete;
  auto point = views::find_skip_point(deps.rows, restart_of_step(name, order.step_id, body));
  if (!point)
    return to(to_response(point.error()));
  if (auto ok = require_on_workflow(asked, access::role::run, point->run.workflow_id); !ok)
    return to(to_response(ok.error()));
  if (point->order)
    return skip_by_restart(deps, std::move(*point), asked.user, to);
  order.run = std::move(point->run);
  act(deps, std::move(order), to);
}

} // namespace

void add_step_action_routes(route_table& to, const deps_ptr& deps) {
  using enum step_instance_action;
  for (auto [word, action] : {std::pair{"stop", stop}, std::pair{"kill", kill},
                              std::pair{"skip", skip}, std::pair{"retry", restart}})
    to.add(needs::run_workflow, {"PUT", instance_path + "/steps/{stepId}/actions/" + word,
                                 [deps, action = action](request asked, responder answer) {
                                   serve(*deps, action, asked, answer);
                                 },
                                 body_kind::any, true});
}

} // namespace tutti::http
