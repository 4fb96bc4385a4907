#include "actors/api/runs/backfill.hpp"

#include "actors/api/bulk/caller.hpp"
#include "actors/api/events/long_poll.hpp"
#include "actors/api/named_values.hpp"
#include "actors/api/runs/backfill_reply.hpp"
#include "actors/api/runs/start_check.hpp"
#include "actors/api/runs/unknown_params.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "actors/security/authorization/checks.hpp"
#include "runtime/access/run_params.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/views/backfills/backfill_children.hpp"
#include "runtime/views/backfills/responses.hpp"
#include "runtime/views/rows.hpp"

#include <algorithm>
#include <charconv>

// The routes of backfills, which start the runs of a workflow for a past range of time. A request
// first surveys the range, to find which times have a run and which are missing or failed. `GET`
// and a dry run return that survey with warnings. `POST` plans a bulk action that starts the
// missing runs in the background, page by page, so a large range need not fit into one request.
// Times that already have a run are not started again, which makes a repeated request safe. The
// second half lists, stops and resumes stored backfills.
namespace tutti::http {

namespace views = engine::views;

namespace {

using engine::backfill_action;

// -- requests and responses -----------------------------------------------------------------------

/// 0 if it is absent.
result<std::int64_t> read_backfill_concurrency(const named_values& args) {
  const auto written = args.text("concurrency");
  const auto* end = written.data() + written.size();
  std::size_t out = 0;
  if (!written.empty()
      && (std::from_chars(written.data(), end, out).ptr != end || out < 1
          || out > engine::backfill_times_max))
    return error{ec::bad_request, "concurrency [" + written + "] must be a number from 1 to "
                                    + std::to_string(engine::backfill_times_max)};
  return static_cast<std::int64_t>(out);
}

/// Reads the options of a start or resume. `action` applies unless `restart_failed` is set, which
/// turns it into a retry.
result<engine::backfill_options> read_backfill_options(const api_deps& deps, const request& req,
                                                       const named_values& args,
                                                       backfill_action action) {
  const auto restart_failed = TUTTI_TRY(args.flag("restart_failed"));
  engine::backfill_options options{.action = restart_failed ? backfill_action::retry : action};
  options.concurrency = TUTTI_TRY(read_backfill_concurrency(args));
  options.page_size = std::min(options.page_size, deps.engine_options->queued_starts_max);
  set_bulk_author(deps, req, options.spec);
  return options;
}

// -- a range of time ------------------------------------------------------------------------------

result<views::backfill_request> read_backfill_request(const api_deps& deps, const request& req,
                                                      const named_values& values) {
  const auto daily = values.flag("daily");
  const auto by_run_time = values.flag("by_run_time");
  if (!daily || !by_run_time)
    return daily ? by_run_time.error() : daily.error();
  views::backfill_request out{.workflow_id = param_reader{req}.required_text("workflowId"),
                              .from = values.text("from"),
                              .to = values.text("to"),
                              .timezone = values.text("timezone"),
                              .daily = *daily,
                              .by_run_time = *by_run_time,
                              .name = values.text("name")};
  TUTTI_TRY(req.method == "POST" ? check_version_rights(req, out.workflow_id, "default") : unit{});
  if (const auto text = values.text("run_params"); !text.empty()) {
    auto read = model::parse_json<model::param_map>(text, {.root = "run_params"});
    if (!read)
      return body_error(read.error());
    model::workflow_start_request start;
    start.run_params = *read;
    if (auto found = model::violations(start, deps.limits()); !found.empty())
      return error{ec::bad_request, validation_failure, std::move(found)};
    access::mark_supplied(*read);
    TUTTI_TRY(check_param_rights(req, out.workflow_id, "default", *read));
    TUTTI_TRY(check_param_names(deps, out.workflow_id, "default", *read));
    out.run_params = std::move(*read);
  }
  return out;
}

/// The state of the range for the response to a start. A small range is surveyed again. A large one
/// is not: its new backfill (`own`) has taken all missing times, so they are counted as queued. If
/// the start has stored no backfill although times were missing, a large range is surveyed again
/// too.
result<views::backfill_range> range_after_start(const api_deps& deps, views::backfill_range range,
                                                const std::string& request_id) {
  using enum engine::key_status;
  const auto id = range.plan.asked.workflow_id;
  const auto all = TUTTI_TRY(engine::read_backfills(deps.rows.of(engine::workflow_entity(id)), id));
  const auto own = std::ranges::find(all, request_id, &engine::backfill_record::request_id);
  if (!range.is_large || (own == all.end() && range.first_missing)) {
    auto now = TUTTI_TRY(views::survey_backfill_range(deps.rows, range.plan.asked, deps.now()));
    now.plan.warnings = std::move(range.plan.warnings);
    return now;
  }
  if (own == all.end())
    return range;
  range.plan.workflow = TUTTI_TRY(views::backfilled_workflow(deps.rows, id));
  range.owners.insert(own->id);
  range.counts[queued] += std::exchange(range.counts[missing], 0);
  for (auto& slot : range.plan.slots)
    if (slot.missing()) {
      slot.status = queued;
      slot.backfill_id = own->id;
    }
  return range;
}

status start_backfill_range(const bulk_store& store, const request& req, const responder& to,
                            const views::backfill_range& range,
                            const engine::backfill_options& options) {
  const bulk_caller caller{*store.deps, req};
  auto sweep = TUTTI_TRY(plan_backfill_start(caller.context, caller.permissions, range, options));
  const auto view = [deps = store.deps, before = std::make_shared<views::backfill_range>(range),
                     uuid = options.spec.request_id](std::int64_t started) -> views::json_result {
    const auto now = TUTTI_TRY(range_after_start(*deps, *before, uuid));
    return response_json(views::backfill_range_response{now, started});
  };
  start_backfill_sweep(
    {.store = store, .to = to, .workflow_id = range.plan.asked.workflow_id, .view = view},
    std::move(sweep));
  return unit{};
}

/// Warns about run strategies under which the runs that a plan still needs could stop others.
void warn_about_run_strategies(const api_deps& deps, const request& req,
                               views::backfill_range& range) {
  auto& plan = range.plan;
  if (!range.first_missing && range.failed_count() == 0)
    return;
  if (const auto conflict = engine::backfill_strategy_conflict(plan.workflow))
    plan.warnings.push_back(conflict->message);
  // A subworkflow whose shard is unavailable must not prevent the backfill.
  const auto children = views::find_displacing_children(deps.rows, plan.asked.workflow_id);
  if (!children)
    return;
  for (const auto& child : *children)
    if (may(req, {access::role::view, access::resource::workflow, child.workflow_id}))
      plan.warnings.push_back(child.warning);
}

void warn_about_concurrency(views::backfill_plan& plan, std::int64_t concurrency) {
  const auto strategy
    = plan.workflow.snapshot.properties.run_strategy.value_or(model::run_strategy{});
  const auto limit = strategy.rule == model::run_rule::parallel ? strategy.workflow_concurrency : 1;
  if (concurrency > limit)
    plan.warnings.push_back(
      "the workflow's run strategy limits the concurrency to " + std::to_string(limit)
      + "; for more, give the workflow run_strategy: parallel and workflow_concurrency: "
      + std::to_string(concurrency));
}

/// For a dry run: checks the params against the workflow's param schema, as a start would. Without
/// a schema, nothing is checked. Only invalid params fail the dry run, and other errors are
/// ignored.
status check_backfill_params(const api_deps& deps, const request& req,
                             const views::backfill_plan& plan) {
  const auto& state = plan.workflow;
  const auto version = views::read_version(deps.rows, state.workflow_id,
                                           state.active_version != 0 ? state.active_version
                                                                     : state.latest_version);
  if (!version || !*version || !(*version)->workflow.param_schema)
    return version ? status{unit{}} : version.error();
  const auto backfill = views::backfill_start(plan, req.user, deps.make_uuid());
  const auto ok = check_start(deps, state.workflow_id, *engine::make_message(backfill));
  return ok || ok.error().code == ec::bad_request ? ok : unit{};
}

status serve_backfill_range(const bulk_store& store, const request& req, const responder& to) {
  const auto& deps = *store.deps;
  const auto args = TUTTI_TRY(
    named_values::read(req, {"from", "to", "timezone", "daily", "name", "run_params", "dry_run",
                             "restart_failed", "concurrency", "by_run_time"}));
  const auto dry_run = TUTTI_TRY(args.flag("dry_run"));
  const auto options = TUTTI_TRY(read_backfill_options(deps, req, args, backfill_action::update));
  auto requested = TUTTI_TRY(read_backfill_request(deps, req, args));
  auto range = TUTTI_TRY(views::survey_backfill_range(deps.rows, std::move(requested), deps.now()));
  warn_about_run_strategies(deps, req, range);
  warn_about_concurrency(range.plan, options.concurrency);
  if (!dry_run && req.method == "POST")
    return start_backfill_range(store, req, to, range, options);
  TUTTI_TRY(req.method == "POST" ? check_backfill_params(deps, req, range.plan) : unit{});
  to(json_response(response_json(views::backfill_range_response{range, 0})));
  return unit{};
}

// -- stored backfills -----------------------------------------------------------------------------

views::json_result show_backfill(const api_deps& deps, const std::string& workflow_id,
                                 std::int64_t id, std::optional<std::int64_t> started = {}) {
  const auto view = TUTTI_TRY(views::read_backfill(deps.rows, workflow_id, id));
  return views::backfill_json(deps.rows, view, started);
}

void serve_stored_backfill(const deps_ptr& deps, const request& req, const responder& to) {
  param_reader read{req};
  const auto workflow_id = read.required_text("workflowId");
  const auto id = read.required_int64("backfillId");
  const auto owner = engine::workflow_entity(workflow_id);
  const auto key = engine::rows::backfill(workflow_id, id);
  const auto is_in_progress = [deps, owner, key] {
    const auto record = engine::read_row<engine::backfill_record>(deps->rows.of(owner), key);
    return record && *record && (*record)->unfinished() > 0;
  };
  serve_long_poll(
    deps, read, to,
    {.owner = owner, .key = key, .is_in_progress = is_in_progress, .view = [deps, workflow_id, id] {
       return show_backfill(*deps, workflow_id, id);
     }});
}

views::json_result list_backfills(const api_deps& deps, param_reader& read) {
  const auto count = read.int64("first").value_or(50);
  const auto before = read.int64("cursor").value_or(engine::backfill_key_max);
  if (count < 1 || count > engine::backfills_kept)
    return error{ec::bad_request,
                 "first must be from 1 to " + std::to_string(engine::backfills_kept)};
  if (before < 1)
    return error{ec::bad_request, "cursor must be the end_cursor of an earlier page"};
  return views::backfill_list(deps.rows, read.required_text("workflowId"), count, before);
}

status serve_backfill_action(const bulk_store& store, const request& req, const responder& to,
                             backfill_action action) {
  const auto& deps = store.deps;
  param_reader read{req};
  const auto workflow_id = read.required_text("workflowId");
  const auto id = read.required_int64("backfillId");
  if (read.refusal()) {
    to(*read.refusal());
    return unit{};
  }
  const auto stored = TUTTI_TRY(views::read_backfill(deps->rows, workflow_id, id));
  const auto view = [deps, workflow_id, id](std::int64_t started) {
    return show_backfill(*deps, workflow_id, id, started);
  };
  backfill_reply response{
    .store = store, .to = to, .workflow_id = workflow_id, .backfill_id = id, .view = view};
  if (action == backfill_action::stop) {
    TUTTI_TRY(named_values::read(req, {}));
    send_backfill_request(std::move(response), engine::make_message(engine::change_backfill{
                                                 .id = id, .action = action, .caller = req.user}));
    return unit{};
  }
  const auto args = TUTTI_TRY(named_values::read(req, {"restart_failed", "concurrency"}));
  const auto options = TUTTI_TRY(read_backfill_options(*deps, req, args, action));
  TUTTI_TRY(check_version_rights(req, workflow_id, "default"));
  const bulk_caller caller{*deps, req};
  auto sweep = TUTTI_TRY(plan_backfill_resume(caller.context, caller.permissions, stored, options));
  start_backfill_sweep(std::move(response), std::move(sweep));
  return unit{};
}

} // namespace

void add_backfill_routes(route_table& to, const bulk_store& store) {
  const auto& deps = store.deps;
  const auto serve_range = [store](const request& req, const responder& answer) {
    if (auto ok = serve_backfill_range(store, req, answer); !ok)
      answer(to_response(ok.error()));
  };
  to.add(needs::view_workflow, {"GET", workflow_path + "/backfill", serve_range});
  to.add(needs::run_workflow,
         {"POST", workflow_path + "/actions/backfill", serve_range, body_kind::json, true});
  const auto backfill_path = workflow_path + "/backfills/{backfillId}";
  add_read(to, needs::view_workflow, workflow_path + "/backfills",
           [deps](param_reader& read) { return list_backfills(*deps, read); });
  to.add(needs::view_workflow,
         {"GET", backfill_path, std::bind_front(serve_stored_backfill, deps)});
  const auto add_action = [&](const std::string& name, backfill_action action) {
    const auto serve = [store, action](const request& req, const responder& answer) {
      if (auto ok = serve_backfill_action(store, req, answer, action); !ok)
        answer(to_response(ok.error()));
    };
    to.add(needs::run_workflow,
           {"POST", backfill_path + "/actions/" + name, serve, body_kind::any, true});
  };
  add_action("stop", backfill_action::stop);
  add_action("resume", backfill_action::resume);
}

} // namespace tutti::http
