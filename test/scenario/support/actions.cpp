#include "runtime/engine/rows/rows.hpp"
#include "test/scenario/support/world.hpp"

#include <boost/json.hpp>

/// Actions on single steps, and breakpoints.
namespace tutti::scenario {

using namespace engine;
using model::step_instance_action;

std::string world::skip_by_restart(views::skip_point point) {
  auto got = restart_with(std::move(*point.order),
                          {point.run.instance_id, point.run.run_id, point.run.workflow_id});
  if (!got)
    return code(got.error());
  return got->step_id.empty() ? "restarted in run " + std::to_string(got->run_id)
                              : "restarted as #" + std::to_string(got->attempt);
}

std::string world::act(step_instance_action action, const std::string& step, const run_at& of) {
  auto run = resolved(of);
  if (action == step_instance_action::skip) {
    model::restart_config wanted;
    wanted.restart_path.push_back({of.workflow, of.instance, step});
    wanted.restart_policy = run_policy::restart_from_specific;
    auto point = views::find_skip_point(reader(), std::move(wanted));
    if (!point)
      return code(point.error());
    if (point->order)
      return skip_by_restart(std::move(*point));
  }
  auto got = ask(instance_entity(run.workflow, run.instance, run.run),
                 act_on_step{action, step, "tester", true, 0});
  if (!got)
    return got.error().code == ec::internal ? "waits" : code(got.error());
  auto& done = std::get<step_acted>(*got).what;
  return "#" + std::to_string(*done.step_attempt_id) + " "
         + std::string{model::to_string(done.step_runtime_state->status)};
}

std::string world::add_breakpoint(const std::string& step, const std::string& workflow) {
  auto got = ask(workflow_entity(workflow),
                 change_breakpoint{step, {"tester", {}, false}, false, false, 0});
  return got ? "added" : code(got.error());
}

std::string world::remove_breakpoint(const std::string& step, bool resume) {
  auto got = ask(workflow_entity("wf"),
                 change_breakpoint{step, {"tester", {}, false}, true, resume, 0});
  return got ? std::get<breakpoint_removed>(*got).what.timeline_event->message : code(got.error());
}

std::string world::resume(const std::string& step, std::int64_t attempt, const run_at& of) {
  auto got = ask(step_of(step, of), hold_attempt{attempt, false, "tester"});
  return got ? "resumed" : code(got.error());
}

std::string world::held(const std::string& step) const {
  auto list = views::paused_attempts(reader(), "wf", step);
  REQUIRE(list);
  std::string out;
  for (auto& x : list->as_array())
    out += (out.empty() ? "" : ", ") + std::to_string(x.at("workflow_instance_id").as_int64()) + " "
           + std::string{x.at("step_id").as_string()} + "#"
           + std::to_string(x.at("step_attempt_id").as_int64());
  return out;
}

} // namespace tutti::scenario
