#include "actors/api/airflow/call.hpp"
#include "actors/api/body_reader.hpp"
#include "runtime/base/text.hpp"
#include "runtime/params/schema/json_schema.hpp"
#include "runtime/views/airflow/clearing.hpp"

#include <fmt/format.h>

// The changing operations of the Airflow-compatible REST API: pausing a DAG, triggering a run, and
// clearing runs or tasks. A handler changes nothing itself. It validates the request by Airflow's
// rules, appends the equivalent Tutti requests (pause, start or restart) to `call::changes`, and
// returns the body for the case that they succeed. routes.cpp then sends them through Tutti's own
// routes, which check permissions and write the audit log. Options that Tutti cannot honor are
// rejected, not ignored.
namespace tutti::http::airflow {

namespace {

constexpr std::int64_t restarts_max = 200;

// -- triggering ---------------------------------------------------------------------------------

/// Checks the `conf` of a new run against the DAG's params. A param whose rules are beyond Tutti's
/// subset of JSON Schema is skipped here, and the DAG's tasks check it later.
status check_conf(const call& in, const view::dag_version& dag, const json::object& conf) {
  const auto& schema = view::field_of(dag.spec, "conf_schema");
  if (const auto* required = view::field_of(schema, "required").if_array())
    for (const auto& name : *required)
      if (!conf.contains(view::string_of(name)))
        return bad_request("conf lacks the param " + view::string_of(name));
  for (const auto& entry : conf) {
    const auto& rules = view::field_of(view::field_of(schema, "properties"), entry.key());
    const auto name = "conf." + std::string{entry.key()};
    // `check_schema` succeeds if Tutti supports all keywords of the rules.
    if (rules.is_object() && params::check_schema(rules, name, *in.deps.language))
      TUTTI_TRY(params::check_against_schema(entry.value(), rules, name, *in.deps.language));
  }
  return unit{};
}

/// Makes an ID like Airflow's, such as `manual__2026-01-31T08:00:00.123456+00:00`. `is_now` says
/// that the client has named no time: random microseconds then keep the IDs of concurrent requests
/// apart. `is_dated` says that the run has a logical date. Without one, the ID gets a random
/// suffix.
std::string generated_run_id(const call& in, engine::time_ms run_after, bool is_now,
                             bool is_dated) {
  const auto random = in.deps.make_uuid();
  auto stamp = view::iso_time(run_after, "");
  if (is_now)
    stamp = fmt::format("{:.19}.{:03}{:03}", stamp, run_after % 1000,
                        std::hash<std::string>{}(random) % 1000);
  return "manual__" + stamp + "+00:00" + (is_dated ? "" : "_" + random.substr(random.size() - 8));
}

status check_new_run(call& in, const view::dag_version& dag, const std::string& id,
                     std::optional<engine::time_ms> date) {
  const auto is_allowed = [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z')
           || std::string_view{"_.~:+-"}.find(c) != std::string_view::npos;
  };
  if (id.size() > 250 || id == "~" || !std::ranges::all_of(id, is_allowed)
      || id.starts_with("scheduled__") || id.starts_with("backfill__")
      || id.starts_with("asset_triggered__"))
    return bad_request("dag_run_id must have at most 250 letters, digits and _ . ~ : + -, and must "
                       "not start with another run type");
  const auto existing = view::find_dag_run(in.read, dag.workflow_id, id);
  if (existing)
    return error{ec::conflict, "a run with the dag_run_id " + id + " already exists"};
  if (existing.error().code != ec::not_found)
    return existing.error();
  if (date && *date < view::integer_of(view::field_of(dag.spec, "default_start_ms")))
    return bad_request("logical_date is before the start_date in the DAG's default_args");
  if (date && TUTTI_TRY(view::has_logical_date(in.read, dag, *date)))
    return error{ec::conflict,
                 "a run with the logical_date " + view::iso_time(*date) + " already exists"};
  return unit{};
}

/// Builds the content of the param `dag_run`, from which the tasks learn the run's ID and dates. It
/// calls `body.check`, so the caller must have read all other fields before.
result<json::object> requested_run(call& in, const view::dag_version& dag, body_reader& body) {
  constexpr engine::time_ms clock_skew_ms = 5000;
  const auto now = in.deps.now();
  const auto date = body.time("logical_date");
  const auto run_after = body.time("run_after");
  const auto start = body.time("data_interval_start");
  const auto end = body.time("data_interval_end");
  const auto note = body.text("note");
  auto id = body.text("dag_run_id");
  if (start.has_value() != end.has_value())
    body.refuse("data_interval_start", "and data_interval_end must both be set, or neither");
  TUTTI_TRY(body.check());
  if (std::max(date, run_after) > now + clock_skew_ms)
    return bad_request("Tutti does not support a logical_date or run_after in the future");
  if (id.empty())
    id = generated_run_id(in, run_after.value_or(now), !run_after, date.has_value());
  TUTTI_TRY(check_new_run(in, dag, id, date));
  json::object requested{{"run_id", id},
                         {"run_type", "manual"},
                         {"triggered_by", "rest_api"},
                         {"run_after", run_after.value_or(now)},
                         {"undated", !date}};
  if (date) {
    const auto interval = dag.interval_at(*date);
    requested["logical_date"] = *date;
    requested["interval_start"] = start.value_or(interval.start);
    requested["interval_end"] = end.value_or(interval.end);
  }
  if (!note.empty())
    requested["note"] = note;
  return requested;
}

/// Builds the params of the start. Normally, `conf` and `dag_run` are each one string of JSON. A
/// caller with only the role `run` may pass only plain words and numbers, which cannot inject code
/// into a step, and so needs `as_plain_values`. Each entry of `conf` that the DAG declares then
/// becomes a param of its own, and `dag_run` is written as `NAME:VALUE,...`. What does not fit
/// these forms stays JSON, and the start checks it like any other param.
json::object start_params(const view::dag_version& dag, const json::object& requested,
                          const json::object& conf, bool as_plain_values) {
  json::object out;
  json::object rest;
  for (const auto& entry : conf) {
    const auto& declared = view::field_of(view::field_of(dag.spec, "params"), entry.key());
    // A number that keeps its exact digits is held as a marked string, so its kind would wrongly
    // match that of a string param.
    if (as_plain_values && !declared.is_null() && declared.kind() == entry.value().kind()
        && model::exact_digits(entry.value()).empty())
      out[entry.key()].emplace_object()["literal"] = entry.value();
    else
      rest.insert(entry);
  }
  if (!rest.empty())
    out["conf"].emplace_object()["literal"] = model::to_text(rest);
  std::string word;
  for (const auto& field : requested)
    word += fmt::format("{}{}:{}", word.empty() ? "" : ",", std::string_view{field.key()},
                        view::string_of(field.value(), model::to_text(field.value())));
  // A note is free text, which this form cannot hold. A run ID that starts with `-` is no plain
  // word, because a command could take it for an option, but the prefix `run_id:` would hide that.
  const auto is_plain = as_plain_values && !requested.contains("note")
                        && !word.starts_with("run_id:-");
  out["dag_run"].emplace_object()["literal"] = is_plain ? word : model::to_text(requested);
  return out;
}

// -- clearing -----------------------------------------------------------------------------------

/// Reads `task_ids`, whose items are `"load"` or `["load", 3]`. The map index -1 stands for none.
void read_task_ids(body_reader& body, view::clear_request& request) {
  const auto* ids = body.find("task_ids");
  if (!ids)
    return;
  if (!ids->is_array() || ids->get_array().empty())
    return body.refuse("task_ids", "must be a list with at least one task");
  auto& tasks = request.tasks.emplace();
  for (const auto& one : ids->get_array()) {
    const auto* pair = one.if_array();
    if (one.is_string())
      tasks.emplace(view::string_of(one), -1);
    else if (pair && pair->size() == 2 && pair->front().is_string() && pair->back().is_int64())
      tasks.emplace(view::string_of(pair->front()), pair->back().get_int64());
    else
      body.refuse("task_ids", "must have task IDs, or pairs of a task ID and a map index");
  }
}

/// Selects the runs by their ID or by a range of logical dates. It calls `body.check`, so the
/// caller must have read all other fields before.
result<std::vector<engine::views::run_name>> runs_to_clear(call& in, body_reader& body) {
  const auto id = body.text("dag_run_id");
  auto first = body.time("start_date");
  auto last = body.time("end_date");
  const auto past = body.flag("include_past", false);
  const auto future = body.flag("include_future", false);
  if (!id.empty() && (first || last))
    body.refuse("dag_run_id", "cannot be combined with start_date or end_date");
  TUTTI_TRY(body.check());
  if (!id.empty()) {
    const auto run = TUTTI_TRY(view::find_dag_run(in.read, in.workflow_id(), id));
    if (!past && !future)
      return std::vector{run.name};
    if (run.record.at("logical_date").is_null())
      return bad_request("include_past and include_future need a run with a logical_date");
    first = last = run.record.at("logical_date").as_int64();
  }
  view::list_query query{.order = {"logical_date"}, .limit = std::numeric_limits<int>::max()};
  if (first && !past)
    query.ranges["logical_date"].first = *first;
  if (last && !future)
    query.ranges["logical_date"].last = *last;
  return TUTTI_TRY(view::select_runs(in.read, in.workflow_id(), query)).page;
}

result<bool> has_older_version(call& in, const engine::entity_id& target) {
  const auto run = TUTTI_TRY(engine::views::read_run(
    in.read.rows(), {target.workflow_id, target.instance_id, target.run_id}));
  return run.run->version_id()
         != TUTTI_TRY(in.read.current(in.workflow_id()))->stored.metadata.workflow_version_id;
}

/// Appends a native restart for each target of the plan, which is how Tutti clears tasks. With
/// `on_latest`, a run of an older version moves to the current one. Callers make that the default,
/// because Airflow does not version a DAG folder and so always runs the latest code.
status request_restarts(call& in, const view::clear_plan& plan, bool only_failed, bool on_latest) {
  if (std::ssize(plan.restarts) > restarts_max)
    return bad_request(fmt::format(
      "the request needs {} restarts, and the limit is {}; narrow start_date and end_date",
      plan.restarts.size(), restarts_max));
  for (const auto& target : plan.restarts) {
    native_request restart{.method = "POST",
                           .path = {target.workflow_id, "instances",
                                    std::to_string(target.instance_id)}};
    if (!target.step_id.empty()) {
      restart.path.insert(restart.path.end(), {"steps", target.step_id});
      restart.query.emplace_back("any_state", "true");
    }
    restart.path.insert(restart.path.end(), {"actions", "restart"});
    restart.body["restart_policy"] = only_failed ? "RESTART_FROM_INCOMPLETE"
                                                 : "RESTART_FROM_BEGINNING";
    if (on_latest && TUTTI_TRY(has_older_version(in, target)))
      restart.body["version"] = "default";
    in.changes.push_back(std::move(restart));
  }
  return unit{};
}

json::value cleared_tasks(const view::clear_plan& plan) {
  return view::list_query{.limit = std::ssize(plan.records)}.collection("task_instances",
                                                                        plan.records);
}

/// Rejects a flag unless it is absent or has `value`, the only one that Tutti supports.
void require_default(body_reader& body, std::string_view name, bool value) {
  if (body.flag(name, value) != value)
    body.refuse(name, fmt::format("is supported only as {}", value));
}

} // namespace

json_result patch_dag(call& in) {
  body_reader body{in.req};
  if (!body.find("is_paused"))
    body.refuse("is_paused", "is required");
  const auto pause = body.flag("is_paused", false);
  TUTTI_TRY(body.check());
  for (const auto& field : in.params.values("update_mask"))
    if (field != "is_paused")
      in.params.refuse("update_mask", field, "is_paused");
  const auto id = in.workflow_id();
  auto record = TUTTI_TRY(view::dag_record(in.read, id));
  const auto state = TUTTI_TRY(in.read.state(id));
  if (!pause && view::has_disabled_triggers(state))
    in.changes.push_back({"POST",
                          {id, "properties"},
                          {{"time_trigger_disabled", false}, {"signal_trigger_disabled", false}}});
  in.changes.push_back({"PUT", {id, "actions", pause ? "pause" : "resume"}});
  record["is_paused"] = pause;
  return json::value(view::rendered(std::move(record)));
}

json_result trigger_run(call& in) {
  const auto dag = TUTTI_TRY(in.read.current(in.workflow_id()));
  body_reader body{in.req};
  const auto conf = body.object("conf");
  require_default(body, "drain_dag", false);
  const auto requested = TUTTI_TRY(requested_run(in, *dag, body));
  TUTTI_TRY(check_conf(in, *dag, conf));
  const auto can_edit = may(in.req,
                            {access::role::edit, access::resource::workflow, dag->workflow_id});
  auto run_params = start_params(*dag, requested, conf, !can_edit);
  if (const auto* date = requested.if_contains("logical_date"))
    run_params["RUN_TS"] = json::object{{"type", "LONG"}, {"value", *date}};
  in.changes.push_back(
    {.method = "POST",
     .path = {dag->workflow_id, "versions", "active", "actions", "start"},
     .body = {{"initiator", json::object{{"type", "manual"}}},
              {"request_id", view::request_id_of(requested.at("run_id").as_string())},
              {"run_params", std::move(run_params)}}});
  auto record = view::new_run_record(*dag, requested, in.deps.now());
  record["conf"] = conf;
  record["queued_at"] = in.deps.now();
  record["triggering_user_name"] = in.req.user;
  return json::value(view::rendered(std::move(record)));
}

json_result clear_run(call& in) {
  body_reader body{in.req};
  const view::clear_request request{.only_failed = body.flag("only_failed", false)};
  const auto is_dry_run = body.flag("dry_run", true);
  const auto on_latest = body.flag("run_on_latest_version", true);
  require_default(body, "only_new", false);
  TUTTI_TRY(body.check());
  auto run = TUTTI_TRY(view::find_dag_run(in.read, in.workflow_id(), in.path("dag_run_id")));
  view::clear_plan plan;
  TUTTI_TRY(view::plan_clear(in.read, run, request, plan));
  if (is_dry_run)
    return cleared_tasks(plan);
  TUTTI_TRY(request_restarts(in, plan, request.only_failed, on_latest));
  if (!plan.restarts.empty() && run.record.at("state") != "running") {
    run.record["state"] = "queued";
    view::set_period(run.record, 0, 0);
  }
  return json::value(view::rendered(std::move(run.record)));
}

json_result clear_task_instances(call& in) {
  body_reader body{in.req};
  view::clear_request request{.only_failed = body.flag("only_failed", true),
                              .include_upstream = body.flag("include_upstream", false),
                              .include_downstream = body.flag("include_downstream", false),
                              // Clients before Airflow 3.4 omit it, and expect the state to stay.
                              .keep_task_state = body.flag("keep_task_state", true),
                              .now = in.deps.now()};
  read_task_ids(body, request);
  const auto is_dry_run = body.flag("dry_run", true);
  const auto on_latest = body.flag("run_on_latest_version", true);
  require_default(body, "reset_dag_runs", true);
  require_default(body, "only_running", false);
  require_default(body, "prevent_running_task", false);
  // Both values mean the same, because a push rejects Airflow's task loops.
  body.flag("include_later_loop_iterations", true);
  view::clear_plan plan;
  for (const auto& name : TUTTI_TRY(runs_to_clear(in, body))) {
    const auto run = TUTTI_TRY(view::read_dag_run(in.read, name));
    TUTTI_TRY(view::plan_clear(in.read, run, request, plan));
  }
  if (is_dry_run)
    return cleared_tasks(plan);
  TUTTI_TRY(request_restarts(in, plan, request.only_failed, on_latest));
  for (auto& record : plan.records)
    record["state"] = nullptr;
  return cleared_tasks(plan);
}

} // namespace tutti::http::airflow
