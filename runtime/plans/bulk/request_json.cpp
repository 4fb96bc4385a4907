#include "runtime/base/text.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/plans/bulk/json.hpp"
#include "runtime/plans/bulk/rerun_planner.hpp"
#include "runtime/views/partitions/key_range.hpp"

#include <boost/json.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <initializer_list>

// Parses the body of a request for a bulk action. It selects its targets in exactly one way: a list
// of runs or workflows, a filter, the dates of a backfill of steps, or a focus with a range for a
// rerun or a restart of stale runs. A field that is ignored could widen the action to runs that the
// user did not mean, so unknown fields, empty filter values and contradictory fields are all
// rejected.
//
// A *focus* is `signal:NAME` or `workflow:ID`, and a *range* is `from` and `to`, usually dates.
// `place` is the path of a field in the body, such as `runs[2]`, for error messages.
namespace tutti::engine {

namespace {

constexpr std::size_t bulk_request_id_bytes_max = 128;

status check_bulk_fields(const boost::json::value& value, const std::string& place,
                         std::initializer_list<std::string_view> known) {
  if (!value.is_object())
    return bad_request(place + " must be a JSON object");
  for (const auto& field : value.get_object()) {
    const std::string_view name{field.key()};
    if (std::ranges::find(known, name) != known.end())
      continue;
    auto message = fmt::format("{} has the unknown field [{}]; expected", place, name);
    for (const auto expected : known)
      message.append(expected == *known.begin() ? " " : ", ").append(expected);
    return bad_request(std::move(message));
  }
  return unit{};
}

/// The field `name` of an object. Null if it is absent or `null`.
const boost::json::value* bulk_field(const boost::json::value& object, std::string_view name) {
  const auto* found = object.get_object().if_contains(name);
  return found && !found->is_null() ? found : nullptr;
}

result<std::string> read_bulk_workflow_id(const boost::json::value* value,
                                          const std::string& place) {
  if (!value || !value->is_string())
    return bad_request(place + " must be the ID of a workflow");
  std::string id{value->get_string()};
  if (is_inline(id))
    return bad_request(place + " is an iteration; name the run that contains its loop");
  if (const auto flaw = model::workflow_id_flaw(id))
    return bad_request(place + " is not a valid workflow ID: " + *flaw);
  return id;
}

result<std::int64_t> read_bulk_number(const boost::json::value& run, const std::string& place,
                                      std::string_view name) {
  constexpr std::int64_t number_max = std::int64_t{1} << 62U;
  const auto* value = bulk_field(run, name);
  if (!value || !value->is_int64() || value->get_int64() < 1 || value->get_int64() > number_max)
    return bad_request(fmt::format("{}.{} must be a positive integer", place, name));
  return value->get_int64();
}

result<bulk_target> read_bulk_run(const boost::json::value& run, const std::string& place) {
  TUTTI_TRY(
    check_bulk_fields(run, place, {"workflow_id", "workflow_instance_id", "workflow_run_id"}));
  auto id
    = TUTTI_TRY(read_bulk_workflow_id(bulk_field(run, "workflow_id"), place + ".workflow_id"));
  const auto instance = TUTTI_TRY(read_bulk_number(run, place, "workflow_instance_id"));
  const auto number = TUTTI_TRY(read_bulk_number(run, place, "workflow_run_id"));
  return bulk_target{std::move(id), instance, number};
}

result<bulk_target> read_bulk_workflow(const boost::json::value& id, const std::string& place) {
  auto read = TUTTI_TRY(read_bulk_workflow_id(&id, place));
  return bulk_target{std::move(read), 0, 0};
}

status read_bulk_targets(const boost::json::value& body, bulk_request& request) {
  const auto of_workflows = acts_on_workflows(request.spec.kind);
  const std::string_view name = of_workflows ? "workflows" : "runs";
  const std::string_view other = of_workflows ? "runs" : "workflows";
  if (bulk_field(body, other))
    return bad_request(
      fmt::format("the action {} takes [{}], not [{}]", to_string(request.spec.kind), name, other));
  const auto* list = bulk_field(body, name);
  if (!list || !list->is_array() || list->get_array().empty())
    return bad_request(fmt::format("[{}] must be a list with at least one entry", name));
  for (const auto& entry : list->get_array()) {
    const auto place = fmt::format("{}[{}]", name, request.targets.size());
    auto target = TUTTI_TRY(of_workflows ? read_bulk_workflow(entry, place)
                                         : read_bulk_run(entry, place));
    request.targets.push_back(std::move(target));
  }
  return unit{};
}

status read_bulk_version(const boost::json::value* value, bulk_spec& spec) {
  constexpr std::size_t digits_max = 18;
  if (!value)
    return unit{};
  if (spec.kind != bulk_kind::restart)
    return bad_request("[version] applies only to the action restart");
  auto& name = spec.version;
  name = value->is_string() ? lower(trimmed(value->get_string().subview()))
                            : boost::json::serialize(*value);
  const auto is_number = !name.empty() && name.size() <= digits_max && name.front() != '0'
                         && digits_at(name, 0) == name.size();
  if (is_number || name == "active" || name == "latest" || name == "default")
    return unit{};
  return bad_request("[version] must be a version number, active, latest or default");
}

status read_bulk_request_id(const boost::json::value* value, bulk_spec& spec) {
  if (!value)
    return unit{};
  if (value->is_string())
    spec.request_id = value->get_string().subview();
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  if (spec.request_id.empty() || spec.request_id.size() > bulk_request_id_bytes_max
      || !std::ranges::all_of(spec.request_id, is_visible))
    return bad_request(
      fmt::format("[request_id] must be 1 to {} ASCII characters without spaces, such as a UUID",
                  bulk_request_id_bytes_max));
  return unit{};
}

status read_rerun_flag(const boost::json::value& body, std::string_view name, bool& flag) {
  const auto* value = bulk_field(body, name);
  if (value && !value->is_bool())
    return bad_request(fmt::format("[{}] must be true or false", name));
  flag = value ? value->get_bool() : flag;
  return unit{};
}

status read_rerun_bound(const boost::json::value& body, std::string_view name, std::string& bound) {
  constexpr std::size_t bytes_max = 200;
  const auto* value = bulk_field(body, name);
  if (!value)
    return unit{};
  const auto written = value->is_int64()    ? std::to_string(value->get_int64())
                       : value->is_string() ? std::string{value->get_string()}
                                            : std::string{};
  auto read = written.empty() || written.size() > bytes_max
                ? bad_request("a date, or another value of at most 200 bytes")
                : views::survey::read_key_bound(written);
  if (!read)
    return bad_request(fmt::format("[{}] must be {}", name, read.error().message));
  bound = std::move(*read);
  return unit{};
}

/// Reads which states of keys a rerun covers. Without a list, it covers all three.
status read_rerun_states(const boost::json::value* list, rerun_scope& scope) {
  scope.missing = scope.failed = scope.stale = list == nullptr;
  const auto invalid = bad_request("[states] must be a list of missing, failed and stale");
  if (!list)
    return unit{};
  if (!list->is_array() || list->get_array().empty())
    return invalid;
  for (const auto& state : list->get_array()) {
    if (state != "missing" && state != "failed" && state != "stale")
      return invalid;
    (state == "missing" ? scope.missing : state == "failed" ? scope.failed : scope.stale) = true;
  }
  return unit{};
}

status read_selected_params(const boost::json::value* params, partition_selection& selection) {
  const auto invalid = bad_request("[params] must map names to lists of one or more strings");
  if (!params)
    return unit{};
  if (!params->is_object())
    return invalid;
  for (const auto& param : params->get_object()) {
    const auto* list = param.value().if_array();
    if (!list || list->empty() || !std::ranges::all_of(*list, &boost::json::value::is_string))
      return invalid;
    std::vector<std::string> values;
    for (const auto& value : *list)
      values.push_back(model::key_text({std::string{value.get_string()}}));
    std::ranges::sort(values);
    selection.params.set(std::string{param.key()}, std::move(values));
  }
  return unit{};
}

/// Reads `partitions`, a list of ranges with optional params. It replaces the range of the request.
status read_rerun_partitions(const boost::json::value& body, bulk_request& request) {
  constexpr std::size_t selections_max = 500;
  const auto* list = bulk_field(body, "partitions");
  if (!list)
    return unit{};
  for (const auto* other : {"from", "to", "history", "downstream"})
    if (bulk_field(body, other))
      return bad_request(fmt::format("[partitions] cannot be combined with [{}]", other));
  if (!request.spec.focus.starts_with("signal:"))
    return bad_request("[partitions] needs the [focus] signal:NAME");
  if (!list->is_array() || list->get_array().empty() || list->get_array().size() > selections_max)
    return bad_request(
      fmt::format("[partitions] must be a list of 1 to {} ranges", selections_max));
  for (const auto& entry : list->get_array()) {
    const auto place = fmt::format("partitions[{}]", request.partitions.size());
    TUTTI_TRY(check_bulk_fields(entry, place, {"from", "to", "params"}));
    auto& selection = request.partitions.emplace_back();
    for (const auto& read : {read_rerun_bound(entry, "from", selection.from),
                             read_rerun_bound(entry, "to", selection.to),
                             read_selected_params(bulk_field(entry, "params"), selection)})
      if (!read)
        return bad_request(place + ": " + read.error().message);
    if (selection.from.empty() || selection.to.empty()
        || !views::survey::key_range{.from = selection.from, .to = selection.to}.contains(
          selection.from))
      return bad_request(place + " needs [from], and a [to] that is not before it");
  }
  return unit{};
}

/// Reads the focus and scope of a rerun. The `stale` object of a restart has a subset of its
/// fields.
status read_rerun_request(const boost::json::value& body, bulk_request& request) {
  constexpr std::size_t focus_bytes_max = 500;
  const auto* focus = bulk_field(body, "focus");
  auto& name = request.spec.focus;
  if (focus && focus->is_string())
    name = focus->get_string().subview();
  if ((!name.starts_with("signal:") && !name.starts_with("workflow:"))
      || name.size() > focus_bytes_max || name.find('\0') != std::string::npos)
    return bad_request("[focus] must be signal:NAME or workflow:ID");
  auto& scope = request.scope;
  for (const auto& read :
       {read_rerun_bound(body, "from", scope.from), read_rerun_bound(body, "to", scope.to),
        read_rerun_states(bulk_field(body, "states"), scope),
        read_rerun_flag(body, "history", scope.has_history),
        read_rerun_flag(body, "downstream", request.is_downstream),
        read_rerun_partitions(body, request)})
    TUTTI_TRY(read);
  // A range contains its own start unless it is reversed.
  if (!scope.from.empty() && !views::survey::key_range{scope.from, scope.to}.contains(scope.from))
    return bad_request("[to] must not be before [from]");
  if (scope.has_history && !scope.missing)
    return bad_request("[history] applies only to the state missing");
  return unit{};
}

/// Flattens a filter into sorted name and value pairs, with one pair for each element of a list.
/// Empty values are rejected, so that an unset shell variable cannot widen an action.
status read_bulk_filter(const boost::json::value& filter, bulk_request& request) {
  if (!filter.is_object() || filter.get_object().empty())
    return bad_request(R"([filter] must be an object such as {"tag": "sales"} or {"all": true})");
  for (const auto& field : filter.get_object()) {
    const std::string name{field.key()};
    const auto* list = field.value().if_array();
    // A scalar counts as a list of one. An empty list is kept as a value, and so is rejected below.
    for (const auto& value :
         list && !list->empty() ? *list : boost::json::array(1, field.value())) {
      auto text = value.is_string() ? std::string{value.get_string()}
                                    : boost::json::serialize(value);
      if (value.is_null() || value.is_structured() || trimmed(text).empty())
        return bad_request("filter." + name
                           + " must be a string, a number or a boolean, and not empty");
      request.filter_fields.emplace_back(name, std::move(text));
    }
  }
  std::ranges::sort(request.filter_fields);
  return unit{};
}

status read_bulk_step_ids(const boost::json::value* list, std::string_view name,
                          std::vector<std::string>& ids) {
  constexpr std::size_t steps_max = 100;
  const auto invalid = bad_request(fmt::format("[{}] must be a list of 1 to 100 step IDs", name));
  if (!list || !list->is_array() || list->get_array().empty()
      || list->get_array().size() > steps_max)
    return invalid;
  for (const auto& step : list->get_array()) {
    if (!step.is_string())
      return invalid;
    ids.emplace_back(step.get_string().subview());
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return unit{};
}

status read_bulk_kept_steps(const boost::json::value* list, bulk_spec& spec) {
  if (!list)
    return unit{};
  if (spec.kind != bulk_kind::restart)
    return bad_request("[keep] applies only to the action restart");
  return read_bulk_step_ids(list, "keep", spec.kept_steps);
}

status read_backfilled_states(const boost::json::value* list, bulk_request& request) {
  request.has_successful_dates = list == nullptr;
  if (!list)
    return unit{};
  const auto invalid = bad_request("[states] of a backfill of steps must be a list of succeeded, "
                                   "failed and stale; a missing date has no results to keep");
  if (!list->is_array() || list->get_array().empty())
    return invalid;
  for (const auto& state : list->get_array())
    if (state == "succeeded")
      request.has_successful_dates = true;
    else if (state == "failed" || state == "stale")
      (state == "failed" ? request.scope.failed : request.scope.stale) = true;
    else
      return invalid;
  return unit{};
}

status read_step_backfill(const boost::json::value& backfill, bulk_request& request) {
  constexpr std::size_t name_bytes_max = 1000;
  if (request.spec.kind != bulk_kind::restart)
    return bad_request("[backfill] applies only to the action restart");
  TUTTI_TRY(check_bulk_fields(backfill, "[backfill]",
                              {"workflow_id", "steps", "from", "to", "states", "name"}));
  request.backfilled_workflow
    = TUTTI_TRY(read_bulk_workflow_id(bulk_field(backfill, "workflow_id"), "backfill.workflow_id"));
  if (const auto* name = bulk_field(backfill, "name")) {
    if (!name->is_string() || name->get_string().size() > name_bytes_max)
      return bad_request("[name] must be a string of at most 1000 bytes");
    request.spec.name = name->get_string().subview();
  }
  request.spec.version = "default";
  auto& scope = request.scope;
  for (const auto& read :
       {read_bulk_step_ids(bulk_field(backfill, "steps"), "steps", request.spec.steps),
        read_backfilled_states(bulk_field(backfill, "states"), request),
        read_rerun_bound(backfill, "from", scope.from), read_rerun_bound(backfill, "to", scope.to)})
    TUTTI_TRY(read);
  if (!scope.from.empty() && !views::survey::key_range{scope.from, scope.to}.contains(scope.from))
    return bad_request("[to] must not be before [from]");
  return unit{};
}

status read_bulk_selection(const boost::json::value& body, bulk_request& request) {
  if (const auto* backfill = bulk_field(body, "backfill")) {
    for (const auto* other : {"runs", "workflows", "filter", "stale"})
      if (bulk_field(body, other))
        return bad_request(fmt::format("[backfill] cannot be combined with [{}]", other));
    return read_step_backfill(*backfill, request);
  }
  const auto* filter = bulk_field(body, "filter");
  const auto* stale = bulk_field(body, "stale");
  if (!filter && !stale)
    return read_bulk_targets(body, request);
  if ((filter && stale) || bulk_field(body, "runs") || bulk_field(body, "workflows"))
    return bad_request("set only one of [runs], [workflows], [filter] and [stale]");
  if (filter)
    return read_bulk_filter(*filter, request);
  if (request.spec.kind != bulk_kind::restart)
    return bad_request("[stale] applies only to the action restart");
  TUTTI_TRY(check_bulk_fields(*stale, "[stale]", {"focus", "from", "to"}));
  return read_rerun_request(*stale, request);
}

} // namespace

result<bulk_request> read_bulk_request(const boost::json::value& body) {
  if (!body.is_object())
    return bad_request("the body must be a JSON object");
  const auto* action = bulk_field(body, "action");
  const auto kind = action && action->is_string()
                      ? parse_bulk_kind(lower(action->get_string().subview()))
                      : std::nullopt;
  const auto is_rerun = kind == bulk_kind::rerun;
  TUTTI_TRY(is_rerun ? check_bulk_fields(body, "the body",
                                         {"action", "focus", "from", "to", "states", "history",
                                          "downstream", "partitions", "request_id"})
                     : check_bulk_fields(body, "the body",
                                         {"action", "runs", "workflows", "version", "request_id",
                                          "filter", "stale", "backfill", "keep"}));
  if (!kind)
    return bad_request("[action] must be restart, stop, kill, acknowledge, pause, resume or rerun");
  bulk_request request{.spec = {.kind = *kind}};
  for (const auto& read :
       {is_rerun ? read_rerun_request(body, request) : read_bulk_selection(body, request),
        read_bulk_version(bulk_field(body, "version"), request.spec),
        read_bulk_kept_steps(bulk_field(body, "keep"), request.spec),
        read_bulk_request_id(bulk_field(body, "request_id"), request.spec)})
    TUTTI_TRY(read);
  normalize(request);
  return request;
}

} // namespace tutti::engine
