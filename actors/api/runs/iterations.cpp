#include "actors/api/runs/iterations.hpp"

#include "actors/api/events/change_feed.hpp"
#include "actors/api/named_values.hpp"
#include "actors/api/runs/log_reader.hpp"
#include "actors/api/runs/planned_action.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/gzip.hpp"
#include "runtime/base/text.hpp"
#include "runtime/views/dynamic/failed_calls.hpp"
#include "runtime/views/iterations/answers.hpp"
#include "runtime/views/iterations/feed.hpp"
#include "runtime/views/iterations/output_page.hpp"
#include "runtime/views/iterations/traceback.hpp"
#include "runtime/views/restart_point.hpp"

// The routes below a loop step: lists, statuses, durations, outputs and failure causes of its
// iterations, a stream of their changes, and the restart of selected iterations.
// `engine::iterations` computes the results; this file parses requests and checks permissions.
//
// A loop can have very many iterations in all shards, so the stream does not read them at each
// tick. It checks two write counters once a second, and reads only after a change, or for a ping. A
// restart applies only to the latest run, and has the same checks and dry run as the restart of a
// step.
namespace tutti::http {

namespace iterations = engine::iterations;
namespace views = engine::views;

namespace {

/// A request to a loop step, with the loop read.
struct loop_call {
  views::run_name run;
  named_values values;
  iterations::loop_snapshot loop;
  std::optional<views::tree::node> driver{}; ///< a dynamic step instead of a loop

  iterations::selection selection() const {
    return {.where = values.text("where"),
            .statuses = values.text("status"),
            .cause = values.text("cause")};
  }
};

result<loop_call> read_loop_call(const api_deps& deps, const request& req, param_reader& read,
                                 std::initializer_list<std::string_view> known,
                                 bool accepts_driver = false) {
  auto run = instance_name(read);
  run.run_id = TUTTI_TRY(number_or_latest(read.required_text("workflowRun")));
  auto values = TUTTI_TRY(named_values::read(req, known));
  const auto step_id = read.required_text("stepId");
  auto loop = iterations::read_loop(deps.rows, run, step_id);
  auto driver = !loop && accepts_driver ? views::find_started_driver(deps.rows, run, step_id)
                                        : std::nullopt;
  if (!loop && !driver)
    return loop.error();
  return loop_call{.run = std::move(run),
                   .values = std::move(values),
                   .loop = loop ? *std::move(loop) : iterations::loop_snapshot{},
                   .driver = std::move(driver)};
}

// -- reads ----------------------------------------------------------------------------------------

views::json_result loop_statuses(const api_deps& deps, const request& req, param_reader& read) {
  auto call = TUTTI_TRY(read_loop_call(deps, req, read, {}));
  return iterations::status_json(deps.rows, std::move(call.loop));
}

views::json_result loop_durations(const api_deps& deps, const request& req, param_reader& read) {
  const auto call = TUTTI_TRY(read_loop_call(deps, req, read, {"from", "to", "measure"}));
  const auto measure = call.values.text("measure");
  if (!measure.empty() && measure != "duration" && measure != "worked")
    return bad_request("measure [" + measure + "] must be duration or worked");
  const auto kind = measure == "worked" ? iterations::duration_kind::worked
                                        : iterations::duration_kind::elapsed;
  return iterations::durations_json(deps.rows, call.loop, kind, read.int64("from").value_or(1),
                                    read.int64("to").value_or(INT64_MAX));
}

views::json_result loop_list(const api_deps& deps, const request& req, param_reader& read) {
  auto call = read_loop_call(deps, req, read,
                             {"where", "status", "cause", "sort", "first", "cursor", "offset"});
  const auto size = list_size(read, 50);
  if (!call || !size)
    return call ? size.error() : call.error();
  const iterations::list_request page{.wanted = call->selection(),
                                      .sort = call->values.text("sort"),
                                      .first = *size,
                                      .cursor = read.int64("cursor"),
                                      .offset = read.int64("offset").value_or(0)};
  return iterations::list_json(deps.rows, std::move(call->loop), page);
}

std::vector<std::string> comma_separated(std::string_view list) {
  std::vector<std::string> items;
  for (std::size_t at = 0; !list.empty() && at <= list.size();) {
    const auto end = std::min(list.find(',', at), list.size());
    items.emplace_back(trimmed(list.substr(at, end - at)));
    at = end + 1;
  }
  return items;
}

/// A list in a body, or names with commas in a query.
std::vector<std::string> listed_names(const std::string& text) {
  boost::json::error_code invalid;
  auto list
    = boost::json::try_value_to<std::vector<std::string>>(boost::json::parse(text, invalid));
  return list ? *std::move(list) : comma_separated(text);
}

views::json_result loop_outputs(const api_deps& deps, const request& req, param_reader& read) {
  auto run = instance_name(read);
  const auto run_id = number_or_latest(read.required_text("workflowRun"));
  const auto query = named_values::read(req, {"step", "names", "first", "cursor"});
  if (!run_id || !query)
    return run_id ? query.error() : run_id.error();
  run.run_id = *run_id;
  return iterations::output_page(deps.rows, run, read.required_text("stepId"),
                                 {.steps = comma_separated(query->text("step")),
                                  .names = comma_separated(query->text("names")),
                                  .first = read.int64("first").value_or(100),
                                  .cursor = read.int64("cursor").value_or(0)});
}

views::json_result loop_failures(const api_deps& deps, const request& req, param_reader& read) {
  const auto call = read_loop_call(deps, req, read, {"first"});
  const auto size = list_size(read, 20);
  if (!call || !size)
    return call ? size.error() : call.error();
  return iterations::failures_json(
    deps.rows, call->loop, *size, [&](const auto& run, const std::string& step_id) {
      constexpr std::int64_t tail_bytes = 16'384;
      const auto attempt = views::attempt(deps.rows, run, step_id, 0);
      auto log = attempt ? read_attempt_log(deps, *attempt, true, 0, tail_bytes) : attempt.error();
      // The cause is at the end of the log, so read a long log again from there.
      if (log && log->size > tail_bytes)
        log = read_attempt_log(deps, *attempt, true, log->size - tail_bytes, tail_bytes);
      return log ? iterations::place_in_traceback(log->text) : "";
    });
}

// -- the stream -----------------------------------------------------------------------------------

constexpr std::chrono::milliseconds loop_stream_pause{1'000};
constexpr int loop_ticks_per_ping = 15;

/// Says at each tick of a stream whether its loop may have changed.
class loop_watch {
public:
  loop_watch(std::shared_ptr<change_feed> changes, const iterations::loop_snapshot& loop)
    : changes_(std::move(changes)) {
    if (changes_) {
      of_step_ = changes_->steps.watch(loop.step.workflow_id);
      of_iterations_ = changes_->steps.watch(loop.inline_id);
    }
  }

  bool take_change() {
    // Writes to a shard without a replica on this node are not counted, so then always read.
    if (!changes_ || (changes_->unseen_shards && !changes_->unseen_shards().empty()))
      return true;
    const auto writes = of_step_->load() + of_iterations_->load();
    if (std::exchange(writes_, writes) != writes)
      looks_left_ = looks_per_change;
    if (looks_left_ == 0)
      return false;
    --looks_left_;
    return true;
  }

private:
  /// Read twice after each change: the feed reports that an iteration waits only when it finds it
  /// running for the second time.
  static constexpr int looks_per_change = 2;

  std::shared_ptr<change_feed> changes_;
  step_writes::counter of_step_;
  step_writes::counter of_iterations_;
  std::uint64_t writes_ = 0;
  int looks_left_ = looks_per_change;
};

struct loop_stream {
  deps_ptr deps;
  loop_watch watch;
  iterations::feed changes;
  stream to;
  std::function<bool()> allowed;
  int ticks = 0;
};

/// Sends what has changed since the last call. With `ping`, it sends a ping if nothing has. Returns
/// false when the stream is over.
bool send_loop_changes(loop_stream& x, bool ping) {
  const auto& deps = *x.deps;
  const auto session = deps.read_session();
  const auto events = x.changes.look(deps.rows, deps.now());
  if (!events) {
    // Without an `end` the client connects again.
    if (events.error().code != ec::unavailable)
      x.to.send_event("end", to_response(events.error()).body);
    return false;
  }
  for (const auto& event : *events)
    if (!x.to.send_event(event.name, event.data) || event.name == "end")
      return false;
  if (ping && events->empty())
    x.to.send_event("ping", {});
  return true;
}

void tick_loop_stream(const std::shared_ptr<loop_stream>& x) {
  if (x->to.client_gone() || !x->allowed() || x->deps->node->ending())
    return x->to.close();
  // Also read at each ping, because the counters can miss changes: a replica that is cut off, or is
  // replaced by a snapshot, does not apply rows one by one.
  x->ticks = (x->ticks + 1) % loop_ticks_per_ping;
  const auto ping = x->ticks == 0;
  if ((x->watch.take_change() || ping) && !send_loop_changes(*x, ping))
    return x->to.close();
  x->deps->later(loop_stream_pause, [x] { tick_loop_stream(x); });
}

void open_loop_stream(const deps_ptr& deps, const request& req, const responder& to) {
  param_reader read{req};
  const auto call = read_loop_call(*deps, req, read, {});
  if (read.refusal() || !call)
    return to(read.refusal() ? *read.refusal() : to_response(call.error()));
  tick_loop_stream(
    std::make_shared<loop_stream>(loop_stream{.deps = deps,
                                              .watch = loop_watch{deps->changes, call->loop},
                                              .changes = iterations::feed{call->loop},
                                              .to = to.open_stream(),
                                              .allowed = still_allowed(req)}));
}

// -- restart --------------------------------------------------------------------------------------

result<iterations::restart_plan> plan_loop_restart(const api_deps& deps, loop_call& call) {
  const auto latest = TUTTI_TRY(latest_of(deps, call.run));
  if (call.run.run_id != 0 && call.run.run_id != latest.run_id)
    return error{ec::conflict, "Cannot restart iterations of run ["
                                 + std::to_string(call.run.run_id) + "]: the latest run is ["
                                 + std::to_string(latest.run_id) + "]"};
  call.run = latest;
  const auto how = call.values.text("restart_policy");
  if (!how.empty() && how != "RESTART_FROM_INCOMPLETE" && how != "RESTART_FROM_BEGINNING")
    return error{ec::bad_request,
                 "restart_policy must be RESTART_FROM_INCOMPLETE or RESTART_FROM_BEGINNING"};
  auto selected = call.selection();
  if (call.driver)
    return views::plan_call_restart(deps.rows, *call.driver, selected,
                                    how == "RESTART_FROM_BEGINNING");
  // `{"store": 318}` means `store=318`.
  if (const auto values = model::parse_text(selected.where);
      values && values->is_object() && !values->as_object().empty()) {
    selected.where.clear();
    for (const auto& x : values->as_object())
      selected.where.append(x.key()).append("=\"").append(plain_text(x.value())).append("\",");
  }
  return iterations::plan_restart(deps.rows, call.loop, std::move(selected),
                                  how == "RESTART_FROM_BEGINNING");
}

response iterations_restarted(std::int64_t count, bool is_dynamic, const views::run_name& run,
                              std::int64_t version = 0,
                              const std::vector<std::string>& warnings = {}) {
  boost::json::object out{{"restarted", count},
                          {"workflow_id", run.workflow_id},
                          {"workflow_instance_id", run.instance_id},
                          {"workflow_run_id", run.run_id}};
  if (is_dynamic)
    out["is_dynamic"] = true;
  if (version != 0)
    out["workflow_version_id"] = version;
  if (!warnings.empty())
    out["warnings"] = boost::json::array(warnings.begin(), warnings.end());
  return json_response(out);
}

void send_iteration_restart(const api_deps& deps, engine::action_command command,
                            std::int64_t count, bool is_dynamic, const responder& to) {
  deps.ask(std::move(command.to), std::move(command.what),
           [to, count, is_dynamic](const result<engine::answer>& got) {
             if (const auto* run = got ? std::get_if<engine::started>(&*got) : nullptr)
               to(iterations_restarted(run->status == engine::start_status::stopped ? 0 : count,
                                       is_dynamic,
                                       {run->workflow_id, run->instance_id, run->run_id},
                                       run->version_id, run->warnings));
             else
               to(got ? answer_of(*got) : to_response(got.error()));
           });
}

void restart_iterations(const deps_ptr& shared, const request& req, const responder& to) {
  const auto& deps = *shared;
  const auto selection = without_action_options(req);
  param_reader read{selection};
  auto call = read_loop_call(deps, selection, read,
                             {"cause", "where", "status", "restart_policy", "version", "keep",
                              "changed_files"},
                             /*accepts_driver=*/true);
  if (read.refusal() || !call)
    return to(read.refusal() ? *read.refusal() : to_response(call.error()));
  const auto step_id = read.required_text("stepId");
  auto action = read_action_request(req, call->run, step_id);
  if (!action)
    return to(to_response(action.error()));
  auto plan = plan_loop_restart(deps, *call);
  if (!plan)
    return to(refused_action(deps, *action, plan.error()));
  const auto is_dynamic = call->driver.has_value();
  if (plan->count == 0)
    return to(empty_action(deps, *action, iterations_restarted(0, is_dynamic, call->run)));
  auto point = views::find_restart_point(deps.rows, std::move(plan->config), true);
  if (!point)
    return to(refused_action(deps, *action, point.error()));
  if (const auto version = call->values.text("version"); !version.empty())
    if (auto chosen = views::choose_version(*point, version); !chosen)
      return to(to_response(chosen.error()));
  if (auto ok = check_restart_rights(req, call->run, *point); !ok)
    return to(to_response(ok.error()));
  point->order.review.kept_steps = listed_names(call->values.text("keep"));
  point->order.review.changed_files = listed_names(call->values.text("changed_files"));
  point->order.caller = req.user;
  point->order.uuid = deps.make_uuid();
  point->order.request_time = deps.now();
  plan_or_apply(shared, std::move(*action),
                engine::restart_command(call->run, step_id, std::move(*point)), to,
                [shared, to, is_dynamic, count = plan->count](engine::action_command command) {
                  send_iteration_restart(*shared, std::move(command), count, is_dynamic, to);
                });
}

} // namespace

void add_iteration_routes(route_table& to, const deps_ptr& deps) {
  const auto loop = instance_path + "/runs/{workflowRun}/steps/{stepId}";
  const auto add_view = [&](const char* path, decltype(&loop_list) view,
                            need required = needs::view_workflow) {
    to.add(required,
           {"GET", loop + path, [deps, view](const request& req, const responder& answer) {
              param_reader read{req};
              const auto out = view(*deps, req, read);
              if (read.refusal() || !out)
                return answer(read.refusal() ? *read.refusal() : to_response(out.error()));
              answer(tagged_and_compressed(req, json_response(*out)));
            }});
  };
  add_view("/iterations", loop_list);
  add_view("/iterations/status", loop_statuses);
  add_view("/iterations/durations", loop_durations);
  add_view("/iterations/outputs", loop_outputs, needs::view_workflow.also_for_steps());
  add_view("/failures", loop_failures);
  to.add(needs::view_workflow, {"GET", loop + "/iterations/stream",
                                [deps](const request& req, const responder& answer) {
                                  open_loop_stream(deps, req, answer);
                                },
                                body_kind::any, false, "text/event-stream"});
  to.add(needs::run_workflow, {"POST", loop + "/actions/restart",
                               [deps](const request& req, const responder& answer) {
                                 restart_iterations(deps, req, answer);
                               },
                               body_kind::any, true});
}

} // namespace tutti::http
