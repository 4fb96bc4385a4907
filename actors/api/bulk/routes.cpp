#include "actors/api/bulk/routes.hpp"

#include "actors/api/bulk/caller.hpp"
#include "actors/api/environments/selection.hpp"
#include "actors/api/events/long_poll.hpp"
#include "actors/api/insight/run_filter.hpp"
#include "actors/api/projects/renames.hpp"
#include "actors/api/security/audit_notes.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/api/security/workflow_checks.hpp"
#include "actors/http/errors.hpp"
#include "runtime/base/text.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/plans/bulk/json.hpp"
#include "runtime/plans/bulk/targets.hpp"
#include "runtime/views/lists/pager.hpp"

#include <algorithm>
#include <limits>

// This directory plans, creates and shows bulk actions, which apply one action to many runs or
// workflows. This file has their routes.
//
// A request is first turned into a plan with the caller's permissions (runtime/plans/bulk). A dry
// run returns that plan. Otherwise the plan is stored, and actors/node/bulk applies its *items*,
// one for each run or workflow, in the background. So the action does not depend on its client. The
// plan of a large action has a *selector*, which finds further items later.
//
// A mistake here affects many runs. So unknown parameters and filter fields are rejected, `plan_id`
// makes the request fail if the plan differs from the reviewed one, and a repeated request returns
// the existing action.
namespace tutti::http {

namespace {

constexpr auto bulk_actions_path = "/api/v3/bulk-actions";
constexpr std::int64_t bulk_page_size = 50;
/// A plan may evaluate slow expressions for each of its runs.
constexpr engine::time_ms bulk_planning_ms_max = 20'000;

const engine::row_reader& bulk_rows(const api_deps& deps) {
  return deps.rows.of(engine::bulk_entity());
}

bulk_store::change_handler respond_with_action(const bulk_store& store, const responder& to) {
  return [store, to](const result<std::int64_t>& id) {
    reply(to, id ? engine::read_bulk_action_json(store.rows(), *id) : id.error());
  };
}

// -- create ---------------------------------------------------------------------------------------

/// A misspelled `dry_run` must not apply the action.
status check_bulk_query(const request& req) {
  for (const auto& [name, value] : req.query) {
    if (name != "dry_run" && name != "plan_id")
      return bad_request("[" + name
                         + "] is not a known parameter; this route accepts dry_run, plan_id");
    if (trimmed(value).empty())
      return bad_request("[" + name + "] is empty; set a value or remove it");
  }
  return unit{};
}

/// The fields of a filter are the query of the list that shows the same runs or workflows.
result<engine::filter_selector> read_filter_selector(const api_deps& deps,
                                                     const engine::bulk_request& bulk) {
  request list;
  list.query.assign(bulk.filter_fields.begin(), bulk.filter_fields.end());
  filter_reader filters{list, deps.now()};
  const auto of_workflows = engine::acts_on_workflows(bulk.spec.kind);
  auto query = filters.workflows();
  filters.add_statuses(query, of_workflows);
  if (query.off)
    filters.refuse("status", "off", "paused or inactive in a bulk action");
  if (!of_workflows)
    filters.add_times(query);
  const auto search = of_workflows ? engine::views::survey::run_filter{} : read_run_filter(filters);
  if (!filters.flag("all") && find_value(list.query, "all"))
    filters.refuse("all", "false", "true");
  // Lists accept these parameters, but they do not select runs, and would be ignored here.
  for (const std::string name : {"first", "stale", "partial", "_", ""})
    if (find_value(list.query, name))
      return bad_request("[filter] has the unknown field [" + name + "]; remove it");
  TUTTI_TRY(filters.check());
  auto& id = query.filter.workflow;
  id = TUTTI_TRY(stored_workflow_id(deps, model::name_in_environment(bulk.spec.environment, id)));
  return engine::make_filter_selector(bulk.spec.kind, query, search);
}

result<engine::bulk_request> read_bulk_creation(const api_deps& deps, const request& req) {
  const auto checked = check_bulk_query(req);
  const auto body = checked ? read_json_body(req, "BulkActionRequest") : checked.error();
  auto parsed = body ? engine::read_bulk_request(*body) : body.error();
  TUTTI_TRY(parsed);
  auto& spec = parsed->spec;
  set_bulk_author(deps, req, spec);
  spec.focus = TUTTI_TRY(stored_focus(deps, focus_in_environment(req.environment, spec.focus)));
  std::map<std::string, std::string> stored_ids;
  for (auto& target : parsed->targets) {
    auto& id = stored_ids[target.workflow_id];
    if (id.empty())
      id = TUTTI_TRY(
        stored_workflow_id(deps, model::name_in_environment(req.environment, target.workflow_id)));
    target.workflow_id = id;
  }
  if (auto& id = parsed->backfilled_workflow; !id.empty())
    id = TUTTI_TRY(stored_workflow_id(deps, model::name_in_environment(req.environment, id)));
  engine::normalize(*parsed);
  if (!parsed->filter_fields.empty())
    parsed->filter = TUTTI_TRY(read_filter_selector(deps, *parsed));
  return parsed;
}

result<engine::bulk_plan> plan_for_caller(const api_deps& deps, const request& req,
                                          const engine::bulk_request& bulk) {
  bulk_caller caller{deps, req};
  const auto check_time = [&]() -> status {
    if (deps.now() - caller.context.around.now <= bulk_planning_ms_max)
      return unit{};
    return error{
      ec::timeout,
      "the plan took more than 20 seconds, and nothing was changed; request fewer runs at a time"};
  };
  caller.permissions.on_more_time = check_time;
  auto plan = engine::plan_bulk_action(caller.context, bulk, caller.permissions);
  if (const auto failure = req.rights ? req.rights->failure() : std::nullopt)
    return *failure;
  if (const auto* expected = find_value(req.query, "plan_id");
      plan && expected && *expected != plan->id)
    return engine::outdated_bulk_plan(caller.rows, *plan);
  return plan;
}

void create_bulk(const bulk_store& store, const request& req, const responder& to) {
  const auto& deps = store.deps;
  param_reader read{req};
  const auto is_dry_run = read.flag("dry_run", false);
  if (read.refusal())
    return to(*read.refusal());
  const auto bulk = read_bulk_creation(*deps, req);
  // Look for a repeated request before planning: the first request has changed the runs, so its
  // `plan_id` would be rejected as outdated.
  const auto known = bulk ? engine::find_bulk_request(bulk_rows(*deps), bulk->spec) : bulk.error();
  if (!known)
    return reply(to, known.error());
  if (req.notes) {
    auto& noted = req.notes->changes;
    noted.emplace_back("action", '"' + std::string{to_string(bulk->spec.kind)} + '"');
  }
  if (*known && !is_dry_run)
    return reply(to, engine::read_bulk_action_json(bulk_rows(*deps), (*known)->id));
  auto plan = plan_for_caller(*deps, req, *bulk);
  if (!plan)
    return reply(to, plan.error());
  if (req.notes)
    req.notes->changes.emplace_back("items", std::to_string(std::ssize(plan->items)
                                                            + plan->unplanned_count));
  if (is_dry_run
      || (plan->items.empty() && !plan->selector && bulk->spec.kind != engine::bulk_kind::rerun))
    return reply(to, engine::bulk_plan_json(*plan));
  store.create(engine::creation_of(std::move(*plan)), respond_with_action(store, to));
}

// -- read and cancel ------------------------------------------------------------------------------

/// Reads an action if the caller is its author, or has the role `level` on all its workflows.
result<engine::bulk_action> permitted_bulk_action(const engine::row_reader& rows,
                                                  const request& req, std::int64_t id,
                                                  access::role level) {
  auto action = TUTTI_TRY(engine::read_bulk_action(rows, id));
  const auto name = "bulk action " + std::to_string(id);
  // A backfill uses a bulk action internally, but has routes of its own.
  if (action.spec.kind == engine::bulk_kind::backfill)
    return error{ec::not_found, name + " does not exist or has expired"};
  const auto is_own = !req.rights || action.spec.author == req.user;
  if (is_own && req.environment.empty())
    return action;
  const auto workflows = TUTTI_TRY(engine::read_bulk_workflows(rows, id));
  const auto& ids = workflows.ids;
  // Environments and production share the numbers of actions.
  const auto is_inside = [&](const std::string& x) {
    return model::environment_of(x) == req.environment;
  };
  if (!req.environment.empty()
      && !(ids.empty() ? action.spec.environment == req.environment
                       : std::ranges::all_of(ids, is_inside)))
    return error{ec::not_found, "the environment [" + req.environment + "] has no " + name};
  if (is_own)
    return action;
  // Check `view` on all workflows first, with a general message, so that the denial names no
  // workflow that the caller cannot view. An action without workflows takes the role on the
  // cluster.
  auto is_allowed = TUTTI_TRY(ids.empty() ? allows(req, {level, access::resource::cluster})
                                          : result<bool>{true});
  for (auto next = ids.begin(); is_allowed && next != ids.end(); ++next)
    is_allowed = TUTTI_TRY(allows(req, {access::role::view, access::resource::workflow, *next}));
  if (!is_allowed)
    return error{ec::forbidden, name + " is open to its author, and to users with the role ["
                                  + std::string{to_string(level)} + "] on all its workflows"};
  for (const auto& workflow_id : ids)
    if (level != access::role::view)
      TUTTI_TRY(require_on_workflow(req, level, workflow_id));
  return action;
}

engine::views::json_result list_bulk(const api_deps& deps, param_reader& read) {
  const auto& req = read.asked();
  const auto size = list_size(read, bulk_page_size);
  const auto before = read.int64("cursor").value_or(std::numeric_limits<std::int64_t>::max());
  const auto only_unfinished = read.flag("in_progress", false);
  const auto stored = TUTTI_TRY(size ? engine::load_bulk(engine::bulk_entity(), bulk_rows(deps))
                                     : size.error());
  engine::views::pager page{*size};
  for (auto entry = stored.entries.rbegin(); entry != stored.entries.rend(); ++entry) {
    if (entry->id >= before || (only_unfinished && entry->finished))
      continue;
    const auto action = permitted_bulk_action(bulk_rows(deps), req, entry->id, access::role::view);
    if (!action && action.error().code != ec::not_found && action.error().code != ec::forbidden)
      return action.error();
    if (!action)
      continue;
    if (!page.accepts_next())
      break;
    page.add(std::to_string(entry->id), response_json(engine::bulk_action_response{*action}));
  }
  if (const auto failure = req.rights ? req.rights->failure() : std::nullopt)
    return *failure;
  return page.finish();
}

void show_bulk(const bulk_store& store, const request& req, const responder& to) {
  param_reader read{req};
  const auto id = read.required_int64("bulkActionId");
  const auto first = read.int64("cursor").value_or(0);
  if (read.refusal())
    return to(*read.refusal());
  const auto action = permitted_bulk_action(store.rows(), req, id, access::role::view);
  if (!action)
    return reply(to, action.error());
  if (first < 0 || first > action->item_count)
    return reply(to, bad_request("cursor must be the next_cursor of an earlier page"));
  const auto is_in_progress = [store, id] {
    const auto now = engine::read_bulk_action(store.rows(), id);
    return now && now->end_time == 0;
  };
  serve_long_poll(store.deps, read, to,
                  {.owner = engine::bulk_entity(),
                   .key = engine::bulk_action_key(id),
                   .is_in_progress = is_in_progress,
                   .view = [store, id, first] {
                     return engine::read_bulk_action_json(store.rows(), id, first);
                   }});
}

void cancel_bulk(const bulk_store& store, const request& req, const responder& to) {
  param_reader read{req};
  const auto id = read.required_int64("bulkActionId");
  if (read.refusal())
    return to(*read.refusal());
  if (!req.query.empty())
    return reply(to, bad_request("this route accepts no parameters"));
  if (const auto action = permitted_bulk_action(store.rows(), req, id, access::role::run); !action)
    return reply(to, action.error());
  store.change(engine::make_message(engine::cancel_bulk_action{.id = id, .caller = req.user}),
               respond_with_action(store, to));
}

} // namespace

void add_bulk_action_routes(route_table& to, const bulk_store& store) {
  const std::string all = bulk_actions_path;
  const auto one = all + "/{bulkActionId}";
  const need run_each{need::check::filter, access::role::run, access::resource::workflow};
  const auto view_each = needs::filtered(access::resource::workflow);
  to.add(needs::in_handler(access::role::run, access::resource::workflow),
         {"POST", all, std::bind_front(create_bulk, store), body_kind::json, true});
  add_read(to, view_each, all,
           [deps = store.deps](param_reader& read) { return list_bulk(*deps, read); });
  to.add(view_each, {"GET", one, std::bind_front(show_bulk, store)});
  to.add(run_each, {"POST", one + "/actions/cancel", std::bind_front(cancel_bulk, store),
                    body_kind::any, true});
}

} // namespace tutti::http
