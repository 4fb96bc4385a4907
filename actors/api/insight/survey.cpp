#include "actors/api/insight/survey.hpp"

#include "actors/api/environments/selection.hpp"
#include "actors/api/insight/push_errors.hpp"
#include "actors/api/insight/run_filter.hpp"
#include "actors/api/security/permissions.hpp"
#include "actors/api/security/token_expiry.hpp"
#include "actors/api/uses/disclosure.hpp"
#include "actors/api/uses/project_dependents.hpp"
#include "actors/api/uses/usages.hpp"
#include "actors/executors/pool/pool_handle.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/filters.hpp"
#include "actors/http/gzip.hpp"
#include "actors/security/secrets/secret_store.hpp"
#include "actors/shard/entity/activity_meter.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/base/api_limits.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/bookkeeping/index/state.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/views/catalog/catalog.hpp"
#include "runtime/views/catalog/unwritten_tables.hpp"
#include "runtime/views/partitions/partitions.hpp"
#include "runtime/views/partitions/stale_runs.hpp"
#include "runtime/views/search/timeline.hpp"
#include "runtime/views/search/workflow_groups.hpp"
#include "runtime/views/survey/failures.hpp"
#include "runtime/views/survey/history.hpp"
#include "runtime/views/survey/lineage.hpp"
#include "runtime/views/survey/resume_plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

// The read-only routes that look across runs and workflows (*surveys*): lists, searches, the
// timeline, lineage, partitions and the history of metrics. Each `survey_` function reads its query
// parameters into a struct and calls a view in runtime/views. The table of routes is at the end.
//
// `filter_reader` remembers the first invalid parameter, and `check` reports that or an unknown
// one, so a handler reads all parameters before it checks. `run_survey` hides what the caller may
// not view. `run_list` wraps it for views that read many shards: it batches the reads from other
// nodes, and handles unreachable shards.
namespace tutti::http {

namespace {

namespace survey = engine::views::survey;
using engine::views::json_result;

constexpr std::int64_t survey_day_ms = 86'400'000;
constexpr auto survey_number_max = std::numeric_limits<std::int64_t>::max();

struct survey_call {
  const api_deps& deps;
  param_reader& params;
  filter_reader filters;
  engine::shard_reader rows = deps.rows;
  boost::json::array platform_problems{};
};

bool filters_runs(const survey::query& x) {
  return !x.statuses.empty() || x.since != 0 || x.until != survey::far_future_ms
         || x.filter != survey::workflow_filter{};
}

/// Reads the filters that all lists of runs share. `first` is the default page size, and `span_ms`
/// the default length of the time range.
survey::query run_query(filter_reader& filters, std::int64_t first, std::int64_t span_ms = 0) {
  auto asked = filters.workflows(first);
  filters.add_statuses(asked);
  filters.add_times(asked, span_ms);
  asked.cursor = filters.text("cursor");
  return asked;
}

json_result survey_runs(survey_call& call) {
  const auto asked = run_query(call.filters, 50);
  auto filter = read_run_filter(call.filters);
  filter.hides_previews = call.filters.flag("hide_previews");
  const auto ok = call.filters.check();
  return ok ? survey::search_runs(call.rows, asked, filter) : ok.error();
}

json_result survey_timeline(survey_call& call) {
  constexpr auto runs_max = survey::timeline_runs_max;
  auto& filters = call.filters;
  auto query = filters.workflows();
  if (find_value(call.params.asked().query, "first"))
    return bad_request("to limit the size of the timeline, use runs instead of first");
  query.first = static_cast<std::size_t>(filters.number("runs", runs_max, 1, runs_max));
  query.cursor = filters.text("cursor");
  query.since = filters.time("since", query.now - survey_day_ms);
  query.until = std::min(query.now + filters.duration("ahead", survey_day_ms / 4),
                         survey::far_future_ms);
  if (query.since > query.now)
    filters.refuse("since", filters.text("since"), "a time in the past");
  const auto ok = filters.check();
  return ok ? survey::run_timeline(call.rows, query) : ok.error();
}

json_result survey_workflow_groups(survey_call& call) {
  survey::query query;
  query.filter.environment = call.params.asked().environment;
  if (const auto project = call.filters.project(); !project.empty())
    query.filter.owner = model::project_owner(project);
  call.filters.add_statuses(query, true);
  query.cursor = call.filters.text("cursor");
  const auto ok = call.filters.check();
  return ok ? survey::workflow_groups(call.rows, query) : ok.error();
}

json_result survey_late(survey_call& call) {
  auto asked = run_query(call.filters, 50, survey_day_ms);
  asked.late_by_ms = std::max(call.filters.duration("by", 0), engine::late_start_ms);
  // The state of the node's slots is not filtered by permission, so only a caller who may view
  // everything gets it.
  if (!call.rows.visible)
    asked.describe_slots = [&call] { return call.deps.node->describe_slots(); };
  const auto ok = call.filters.check();
  return ok ? survey::find_runs(call.rows, asked) : ok.error();
}

json_result survey_active(survey_call& call) {
  auto asked = run_query(call.filters, 100);
  TUTTI_TRY(call.filters.check());
  // Without filters or hidden workflows, the plain list of active runs is enough.
  if (!filters_runs(asked) && !call.rows.visible)
    return engine::views::active_runs(call.rows, static_cast<std::int64_t>(asked.first),
                                      asked.cursor);
  if (asked.statuses.empty())
    asked.statuses = {model::run_status::in_progress, model::run_status::created};
  return survey::find_runs(call.rows, asked);
}

json_result survey_instances(survey_call& call) {
  const auto page = TUTTI_TRY(page_of(call.params));
  const auto id = call.params.required_text("workflowId");
  const auto aggregated = call.params.flag("aggregated", true);
  survey::query asked;
  call.filters.add_statuses(asked);
  call.filters.add_times(asked);
  TUTTI_TRY(call.filters.check({"first", "last", "cursor", "aggregated", "enriched"}));
  return filters_runs(asked) ? survey::find_instances(call.rows, id, page, aggregated, asked)
                             : engine::views::instances(call.rows, id, page, aggregated);
}

json_result survey_workflows(survey_call& call) {
  auto asked = call.filters.workflows();
  call.filters.add_statuses(asked, true);
  asked.cursor = call.filters.text("cursor");
  const auto runs = static_cast<std::size_t>(call.filters.number("runs", 20, 0, 20));
  const auto ok = call.filters.check();
  return ok ? survey::find_workflows(call.rows, asked, runs) : ok.error();
}

json_result survey_attention(survey_call& call) {
  auto asked = call.filters.workflows();
  asked.since = call.filters.time("since", asked.now - survey_day_ms);
  // There is a cursor, possibly empty, only with `all=true`. Without one, the response is a
  // summary.
  const auto cursor = cursor_of_all(call.filters);
  asked.cursor = cursor.value_or("");
  TUTTI_TRY(call.filters.check());
  return cursor ? survey::attention_page(call.rows, asked, call.platform_problems)
                : survey::attention(call.rows, asked, call.platform_problems);
}

json_result survey_resume_plan(survey_call& call) {
  const auto first = call.filters.number("first", 200, 1, 10'000);
  const auto cursor = call.filters.text("cursor");
  TUTTI_TRY(call.filters.check());
  auto plan = TUTTI_TRY(engine::views::resume_plan(call.rows, call.deps.now(),
                                                   static_cast<std::size_t>(first), cursor));
  const auto ids = TUTTI_TRY(call.deps.secrets->key_ids_in_use());
  const auto ring = call.deps.secrets->keys();
  auto& keys = plan.as_object()["secret_keys"].emplace_array();
  for (const auto& id : ids)
    keys.push_back(boost::json::object{{"id", id}, {"available", ring && ring->has(id)}});
  return plan;
}

json_result survey_failures(survey_call& call) {
  auto query = call.filters.workflows();
  query.since = call.filters.time("since", query.now - survey_day_ms);
  const auto cursor = cursor_of_all(call.filters);
  query.cursor = cursor.value_or("");
  TUTTI_TRY(call.filters.check());
  return cursor ? survey::failure_causes_page(call.rows, query)
                : survey::failure_causes(call.rows, query);
}

json_result survey_breakpoints(survey_call& call) {
  auto query = call.filters.workflows();
  query.cursor = call.filters.text("cursor");
  const auto ok = call.filters.check();
  return ok ? survey::find_breakpoints(call.rows, query) : ok.error();
}

json_result survey_calendar(survey_call& call) {
  const auto read_day = [&](std::string_view name) {
    const auto date = call.filters.text(name);
    const auto day = engine::parse_day(date);
    if (!day)
      call.filters.refuse(name, date, "a date such as 2026-01-31");
    return day.value_or(0);
  };
  const auto first = read_day("from");
  const auto last = read_day("to");
  TUTTI_TRY(call.filters.check());
  return survey::calendar(call.rows, call.params.required_text("workflowId"), first, last,
                          call.deps.now());
}

json_result survey_starts(survey_call& call) {
  auto asked = call.filters.workflows(50, policy::listed_starts_max);
  asked.cursor = call.filters.text("cursor");
  asked.until = call.filters.time("until", asked.now + survey_day_ms, true);
  asked.next_only = call.filters.flag("next_only");
  const auto ok = call.filters.check();
  return ok ? survey::starts(call.rows, asked) : ok.error();
}

json_result survey_grid(survey_call& call) {
  const auto runs = static_cast<std::size_t>(call.filters.number("runs", 40, 1, 200));
  const auto before = call.filters.number("cursor", survey_number_max, 1, survey_number_max);
  const auto ok = call.filters.check();
  return ok ? survey::grid(call.rows, call.params.required_text("workflowId"), runs, before)
            : ok.error();
}

/// If a focus is not found, and could be a signal that the caller may not view, adds the grant that
/// would show it. That does not depend on whether the signal exists.
error with_signal_grant(error failure, const request& req, const std::string& focus) {
  constexpr std::string_view prefix = "signal:";
  const auto is_signal = focus.starts_with(prefix);
  const access::right to_view{access::role::view, access::resource::signal,
                              focus.substr(is_signal ? prefix.size() : 0)};
  if (failure.code == ec::not_found && req.environment.empty()
      && (is_signal || focus.find(':') == std::string::npos) && !may(req, to_view))
    failure.message
      += "; " + access::missing_right(req.user, {to_view, "see a signal of this name"}, {}).message;
  return failure;
}

json_result survey_lineage(survey_call& call) {
  auto& filters = call.filters;
  const auto disclosure = [&call](engine::use_kind kind, const std::string& name) {
    return disclosure_of(call.deps, call.params.asked(), kind, name);
  };
  const survey::lineage_query query{.focus = filters.text("focus"),
                                    .hops = filters.number("hops", 2, 1, 6),
                                    .event = filters.number("event", 0, 1, survey_number_max),
                                    .datasets = filters.flag("datasets"),
                                    .affected = filters.flag("affected"),
                                    .cursor = filters.text("cursor"),
                                    .disclosure_of = disclosure};
  if (query.focus.empty())
    filters.refuse("focus", query.focus, "the name of a signal, workflow or dataset");
  TUTTI_TRY(filters.check());
  const auto graph = survey::lineage(call.rows, query);
  if (!graph)
    return with_signal_grant(graph.error(), call.params.asked(), query.focus);
  return survey::to_json(*graph);
}

json_result survey_usages(survey_call& call) {
  return list_usages(call.deps, call.params.asked(), call.filters, call.rows);
}

json_result survey_project_dependents(survey_call& call) {
  return list_project_dependents(call.deps, call.params.asked(), call.filters, call.rows);
}

survey::key_range read_key_range(filter_reader& filters) {
  const auto bound = [&](std::string_view name) {
    const auto value = filters.text(name);
    const auto read = survey::read_key_bound(value);
    if (!read)
      filters.refuse(name, value, read.error().message);
    return read ? *read : std::string{};
  };
  survey::key_range range{.from = bound("from"), .to = bound("to")};
  if (!range.from.empty() && !range.contains(range.from))
    filters.refuse("to", filters.text("to"), "a value that is not before from");
  return range;
}

/// Reads `params`, which selects partitions by values, as in `region=eu,tier=2`.
ordered_map<std::string> read_partition_params(filter_reader& filters) {
  ordered_map<std::string> params;
  const auto list = filters.text("params");
  for (std::size_t at = 0; at < list.size();) {
    const auto item = list.substr(at, list.find(',', at) - at);
    const auto equals = item.find('=');
    if (equals == 0 || equals == std::string::npos)
      filters.refuse("params", item, "NAME=VALUE, or several of them with commas");
    params.set(item.substr(0, equals), model::key_text({item.substr(equals + 1)}));
    at += item.size() + 1;
  }
  return params;
}

json_result survey_partitions(survey_call& call) {
  auto& filters = call.filters;
  const survey::partition_query query{
    .signal = engine::views::stored_signal_name(call.rows, filters.text("signal")),
    .key = filters.text("key"),
    .range = read_key_range(filters),
    .params = read_partition_params(filters),
    .first = static_cast<std::size_t>(filters.number("first", 100, 1, 1000)),
    .now = call.deps.now()};
  if (query.signal.empty())
    filters.refuse("signal", query.signal, "the name of a signal");
  const auto ok = filters.check();
  return ok ? survey::partitions(call.rows, query) : ok.error();
}

json_result survey_partition_grid(survey_call& call) {
  auto& filters = call.filters;
  const survey::partition_query query{
    .signal = engine::views::stored_signal_name(call.rows, filters.text("signal")),
    .range = read_key_range(filters),
    .first = static_cast<std::size_t>(filters.number("first", 100, 1, 2000)),
    .now = call.deps.now(),
    .cursor = filters.text("cursor")};
  if (query.signal.empty())
    filters.refuse("signal", query.signal, "the name of a signal");
  const auto ok = filters.check();
  return ok ? survey::partition_grid(call.rows, query) : ok.error();
}

json_result survey_catalog(survey_call& call) {
  auto& filters = call.filters;
  const auto kind = filters.text("kind");
  if (kind != "signal" && kind != "dataset")
    filters.refuse("kind", kind, "signal or dataset");
  const survey::catalog_query query{.lists_datasets = kind == "dataset",
                                    .part = filters.text("q"),
                                    .problems_only = filters.flag("problems"),
                                    .first
                                    = static_cast<std::size_t>(filters.number("first", 50, 1, 200)),
                                    .cursor = filters.text("cursor"),
                                    .now = call.deps.now(),
                                    .project = filters.project()};
  if (filters.flag("production"))
    call.rows.visible = [allowed = call.rows.visible](access::resource on,
                                                      const std::string& name) {
      return model::environment_of(name).empty() && (!allowed || allowed(on, name));
    };
  const auto ok = filters.check();
  return ok ? survey::data_catalog(call.rows, query) : ok.error();
}

json_result survey_catalog_entry(survey_call& call) {
  const auto focus = call.filters.text("focus");
  if (!focus.starts_with("signal:") && !focus.starts_with("dataset:"))
    call.filters.refuse("focus", focus, "signal:NAME or dataset:NAMESPACE/NAME");
  const auto cursor = cursor_of_all(call.filters);
  const auto ok = call.filters.check();
  return ok ? survey::data_catalog_entry(call.rows, focus, call.deps.now(), cursor) : ok.error();
}

json_result survey_stale_runs(survey_call& call) {
  auto& filters = call.filters;
  const survey::stale_run_query query{.focus = filters.text("focus"),
                                      .range = read_key_range(filters),
                                      .downstream = filters.text("downstream").empty()
                                                    || filters.flag("downstream"),
                                      .now = call.deps.now(),
                                      .cursor = cursor_of_all(filters)};
  if (!query.focus.starts_with("signal:") && !query.focus.starts_with("workflow:"))
    filters.refuse("focus", query.focus, "signal:NAME or workflow:ID");
  TUTTI_TRY(filters.check());
  const auto page = TUTTI_TRY(survey::stale_runs(call.rows, query));
  return survey::to_json(page);
}

json_result survey_signals(survey_call& call) {
  survey::query asked;
  asked.filter.part = call.filters.text("q");
  asked.first = static_cast<std::size_t>(call.filters.number("first", 50, 1, 200));
  asked.cursor = call.filters.text("cursor");
  const auto ok = call.filters.check();
  return ok ? survey::signal_names(call.rows, asked) : ok.error();
}

json_result survey_history(survey_call& call) {
  constexpr std::int64_t points_max = 1500;
  auto& filters = call.filters;
  const auto now = call.deps.now();
  survey::history_query asked{.name = lower(filters.text("name"))};
  if (asked.name.empty())
    asked.name = "start_delay";
  if (asked.name != "start_delay" && asked.name != "steps" && asked.name != "waiting_steps")
    filters.refuse("name", asked.name, "start_delay, steps or waiting_steps");
  asked.until = std::min(filters.time("until", now), now);
  asked.from = filters.time("from", asked.until - survey_day_ms);
  if (asked.from > asked.until)
    filters.refuse("from", filters.text("from"), "a time in the past and before until");
  asked.from = std::max(asked.from, asked.until - engine::samples_kept_ms);
  const auto span = asked.until - asked.from;
  // Use 96 points by default and at most 1,500, and round the step up to whole samples.
  const auto step = std::max(filters.duration("step", span / 96), span / points_max + 1);
  asked.step_ms = (step + engine::sample_ms - 1) / engine::sample_ms * engine::sample_ms;
  asked.node = static_cast<std::uint64_t>(filters.number("node", 0, 1, survey_number_max));
  TUTTI_TRY(filters.check());
  return survey::metric_history(call.rows, asked,
                                call.deps.activity ? call.deps.activity->sample(now)
                                                   : std::vector<engine::node_sample>{});
}

using survey_view = json_result (*)(survey_call&);

/// Runs a view on `rows`, limited to what the caller may view. If a permission could not be read,
/// the request fails, because the result might be incomplete.
json_result run_survey(const api_deps& deps, param_reader& params, survey_view view,
                       const engine::row_source& rows, const boost::json::array& platform = {}) {
  survey_call call{deps, params, {params.asked(), deps.now()}};
  const auto& rights = params.asked().rights;
  call.rows.rows = rows;
  call.platform_problems = platform;
  add_cluster_state(call.rows, deps);
  limit_to_caller(call.rows, params.asked());
  auto out = view(call);
  if (const auto failure = rights ? rights->failure() : std::nullopt)
    out = *failure;
  return out;
}

/// Runs a view that reads many shards. In a cluster, `deps.batched` evaluates it repeatedly, and
/// fetches the remote rows that it needs in batches in between. `is_paged` says that `first` bounds
/// how much the view reads.
///
/// With `partial=true`, the response names the shards that could not be read and has the rest.
/// Otherwise the request fails, because clients that ignore `missing_shards` would miss rows.
json_result run_list(const api_deps& deps, param_reader& params, survey_view view, bool is_paged) {
  filter_reader filters{params.asked(), 0};
  const auto partial = lower(filters.text("partial"));
  // A summary inspects many workflows, however few elements it returns.
  const auto page_size = is_paged ? filters.number("first", 50, 1, 200) : 200;
  if (!partial.empty() && partial != "true" && partial != "false")
    return bad_request("partial is [" + partial + "]; expected true or false");
  // Collect the platform's problems here and only once, because the view is evaluated repeatedly.
  boost::json::array platform;
  if (view == survey_attention && deps.node) {
    platform = deps.node->platform_problems();
    // A member that is cut off may accept a revoked token, which must not see these records.
    const actors::record_store::diagnosis_scope only_current_records{false};
    for (auto& item : auth::expiring_tokens(deps, params.asked()))
      platform.push_back(std::move(item));
    for (auto& item : visible_push_errors(deps, params.asked()))
      platform.push_back(std::move(item));
  }
  if (!deps.batched)
    return run_survey(deps, params, view, deps.rows.rows, platform);
  json_result out = boost::json::value{};
  const auto missing = deps.batched(static_cast<std::size_t>(page_size), [&](const auto& rows) {
    out = run_survey(deps, params, view, rows, platform);
  });
  TUTTI_TRY(missing);
  if (missing->empty() || (!out && out.error().code == ec::bad_request))
    return out;
  // Any other error may be due to the rows that are missing.
  // Without any shard, only the problems of the cluster itself are worth a response.
  if (!out || partial != "true"
      || (missing->size() == deps.rows.shards
          && (platform.empty() || out->at("elements").as_array().empty())))
    return error{ec::unavailable,
                 fmt::format("shards [{}] have no leader that this node can reach; try again",
                             fmt::join(*missing, ", "))};
  out->as_object()["missing_shards"] = boost::json::array(missing->begin(), missing->end());
  return out;
}

/// Serves the timeline with an ETag and compression. A full timeline is larger than the web UI
/// itself, whose home page reads it after each change.
response compressed_timeline(const api_deps& deps, const request& req) {
  param_reader params{req};
  const auto out = run_list(deps, params, survey_timeline, false);
  if (params.refusal())
    return *params.refusal();
  return out ? tagged_and_compressed(req, json_response(*out)) : to_response(out.error());
}

} // namespace

void add_cluster_state(engine::shard_reader& rows, const api_deps& deps) {
  if (deps.node)
    rows.observe_cluster = [&deps] { return deps.node->observe_cluster(); };
  if (!deps.executors)
    return;
  rows.why_unschedulable = [&deps, nodes = std::optional<result<actors::pool_status>>{}](
                             const model::job_needs& needs) mutable {
    if (!nodes)
      nodes = deps.executors->status();
    return *nodes ? (*nodes)->why_unschedulable(needs) : std::string{};
  };
}

void add_survey_routes(route_table& to, const deps_ptr& deps) {
  const auto add = [&](need wanted, std::string path, survey_view view) {
    add_read(to, wanted, std::move(path), [deps, view](param_reader& params) {
      return run_survey(*deps, params, view, deps->rows.rows);
    });
  };
  const auto add_list = [&](need wanted, std::string path, survey_view view, bool is_paged = true) {
    add_read(to, wanted, std::move(path), [deps, view, is_paged](param_reader& params) {
      return run_list(*deps, params, view, is_paged);
    });
  };
  constexpr auto each = needs::filtered(access::resource::workflow);
  add_list(each, "/api/v3/runs", survey_runs);
  const auto timeline = [deps](const request& req, const responder& answer) {
    answer(compressed_timeline(*deps, req));
  };
  to.add(each, {.method = "GET", .pattern = "/api/v3/runs/timeline", .serve = timeline});
  add_list(each, "/api/v3/workflow-groups", survey_workflow_groups, false);
  add_list(each, "/api/v3/late", survey_late);
  add_list(each, "/api/v3/instances", survey_active);
  add_list(each, "/api/v3/attention", survey_attention, false);
  add_push_error_route(to, deps);
  add_list(each, "/api/v3/failures", survey_failures, false);
  add_list(each, "/api/v3/breakpoints", survey_breakpoints);
  add(needs::view_workflow, workflow_path + "/calendar", survey_calendar);
  add_list(each, "/api/v3/starts", survey_starts, false);
  add_list(each, "/api/v3/lineage", survey_lineage, false);
  add_list(each, "/api/v3/usages", survey_usages);
  add_list(needs::named(access::role::view, access::resource::project, "project"),
           "/api/v3/projects/{project}/dependents", survey_project_dependents, false);
  add_list(needs::filtered(access::resource::signal), "/api/v3/signal-names", survey_signals);
  add(each, "/api/v3/catalog", survey_catalog);
  add(each, "/api/v3/catalog/entry", survey_catalog_entry);
  add(needs::filtered(access::resource::signal), "/api/v3/partitions/grid", survey_partition_grid);
  add(each, "/api/v3/stale-runs", survey_stale_runs);
  add(needs::filtered(access::resource::signal), "/api/v3/partitions", survey_partitions);
  add(needs::admin_cluster, "/api/v3/cluster/resume-plan", survey_resume_plan);
  add(needs::view_metrics, "/api/v3/metrics/history", survey_history);
  add_list(each, workflows_path, survey_workflows);
  add(needs::view_workflow, workflow_path + "/instances", survey_instances);
  add(needs::view_workflow, workflow_path + "/grid", survey_grid);
}

} // namespace tutti::http
