#include "runtime/engine/bulk/json.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/bulk/rerun_planner.hpp"
#include "runtime/engine/views/partitions/key_range.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <boost/json.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <initializer_list>

namespace tutti::engine {

namespace {

// -- requests -------------------------------------------------------------------------------------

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

/// Null if it is absent or `null`.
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

result<views::run_name> read_bulk_run(const boost::json::value& run, const std::string& place) {
  const auto checked
    = check_bulk_fields(run, place, {"workflow_id", "workflow_instance_id", "workflow_run_id"});
  auto id = checked ? read_bulk_workflow_id(bulk_field(run, "workflow_id"), place + ".workflow_id")
                    : checked.error();
  const auto instance = id ? read_bulk_number(run, place, "workflow_instance_id") : id.error();
  const auto number = instance ? read_bulk_number(run, place, "workflow_run_id") : instance.error();
  if (!number)
    return number.error();
  return views::run_name{std::move(*id), *instance, *number};
}

result<views::run_name> read_bulk_workflow(const boost::json::value& id, const std::string& place) {
  auto read = read_bulk_workflow_id(&id, place);
  if (!read)
    return read.error();
  return views::run_name{std::move(*read), 0, 0};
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
  if (std::ssize(list->get_array()) > bulk_items_max)
    return bad_request(fmt::format("[{}] has {} entries; the limit for one bulk action is {}", name,
                                   list->get_array().size(), bulk_items_max));
  for (const auto& entry : list->get_array()) {
    const auto place = fmt::format("{}[{}]", name, request.targets.size());
    auto target = of_workflows ? read_bulk_workflow(entry, place) : read_bulk_run(entry, place);
    if (!target)
      return target.error();
    request.targets.push_back(std::move(*target));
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
    if (auto checked = check_bulk_fields(entry, place, {"from", "to", "params"}); !checked)
      return checked;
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
    if (!read)
      return read;
  if (!scope.from.empty() && !views::survey::key_range{scope.from, scope.to}.contains(scope.from))
    return bad_request("[to] must not be before [from]");
  if (scope.has_history && !scope.missing)
    return bad_request("[history] applies only to the state missing");
  return unit{};
}

// -- responses ------------------------------------------------------------------------------------

boost::json::object bulk_counts_json(const bulk_action& action) {
  boost::json::object counts;
  for (std::size_t i = 0; i < bulk_item_state_count; ++i) {
    const auto state = static_cast<bulk_item_state>(i);
    counts[to_string(state)] = action.count(state);
  }
  return counts;
}

boost::json::object bulk_item_json(bulk_kind kind, const bulk_item& item) {
  boost::json::object out{{"workflow_id", item.workflow_id}};
  if (!acts_on_workflows(kind)) {
    out["workflow_instance_id"] = item.instance_id;
    out["workflow_run_id"] = item.run_id;
  }
  out["state"] = to_string(item.status.state);
  if (!item.status.reason.empty())
    out["reason"] = item.status.reason;
  if (!item.status.message.empty())
    out["message"] = item.status.message;
  if (item.version != 0)
    out["workflow_version_id"] = item.version;
  if (kind == bulk_kind::restart && item.status.state == bulk_item_state::done)
    out["new_run_id"] = item.run_id + 1;
  if (item.scope) {
    const auto& instances = item.status.instances;
    out["started_count"] = item.status.started_count;
    out["remaining_count"] = item.status.remaining_count;
    out["instance_ids"] = boost::json::array(instances.begin(), instances.end());
  }
  if (item.update_time != 0)
    out["update_time"] = item.update_time;
  return out;
}

std::string bulk_counted(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string_view bulk_verb(bulk_kind kind) {
  switch (kind) {
    case bulk_kind::restart:
      return "Restarts";
    case bulk_kind::stop:
      return "Stops";
    case bulk_kind::kill:
      return "Kills";
    case bulk_kind::acknowledge:
      return "Acknowledges";
    case bulk_kind::pause:
      return "Pauses";
    case bulk_kind::rerun:
      return "Reruns";
    case bulk_kind::resume:
      break;
  }
  return "Resumes";
}

std::string planned_item_text(bulk_kind kind, const planned_bulk_item& planned) {
  if (kind == bulk_kind::restart)
    return fmt::format("Restarts with version {}: runs {}, keeps {}", planned.item.version,
                       bulk_counted(planned.run_step_count, "step"), planned.kept_step_count);
  const auto* subject = acts_on_workflows(kind)          ? "workflow"
                        : kind == bulk_kind::acknowledge ? "failure"
                        : planned.is_queued              ? "queued run"
                                                         : "run in progress";
  return fmt::format("{} the {}", bulk_verb(kind), subject);
}

boost::json::object planned_rerun_json(const bulk_plan& plan, const planned_bulk_item& planned) {
  const auto& keys = planned.keys;
  auto out = bulk_item_json(bulk_kind::rerun, planned.item);
  if (planned.item.status.state == bulk_item_state::pending)
    out["message"] = keys.count() == 0 && !keys.is_incomplete
                       ? "Runs the keys that become stale"
                       : fmt::format("Runs {}{} {} with version {}",
                                     keys.is_incomplete ? "at least " : "", key_counts_text(keys),
                                     keys.count() == 1 ? "key" : "keys", planned.active_version);
  boost::json::array after;
  const auto scope = planned.item.scope.value_or(rerun_scope{});
  for (const auto index : scope.after)
    after.emplace_back(plan.items.at(static_cast<std::size_t>(index)).item.workflow_id);
  out["workflow_version_id"] = planned.active_version;
  out["after"] = std::move(after);
  out["key_count"] = keys.count();
  out["keys"] = keys.listed;
  out["warnings"] = boost::json::array(planned.warnings.begin(), planned.warnings.end());
  return out;
}

/// Replaces the summary and the warnings, which count keys for a rerun.
void put_rerun_totals(boost::json::object& out, const bulk_plan& plan) {
  planned_keys total{.is_incomplete = plan.is_incomplete};
  std::int64_t workflow_count = 0;
  for (const auto& planned : plan.items) {
    const auto& keys = planned.keys;
    total.other_failed_count += keys.other_failed_count;
    if (is_finished(planned.item.status.state))
      continue;
    workflow_count += keys.count() > 0 ? 1 : 0;
    total.missing_count += keys.missing_count;
    total.failed_count += keys.failed_count;
    total.stale_count += keys.stale_count;
    total.is_incomplete = total.is_incomplete || keys.is_incomplete;
  }
  out["key_count"] = total.count();
  out["omitted_failed_count"] = total.other_failed_count;
  out["incomplete"] = total.is_incomplete;
  const auto has_failed_item = std::ranges::any_of(plan.items, [](const auto& planned) {
    return planned.item.status.state == bulk_item_state::failed;
  });
  const auto* without_keys = has_failed_item || !plan.warnings.empty() ? "No key can be run."
                                                                       : "No key needs a run.";
  out["summary"] = total.count() == 0 ? without_keys
                                      : fmt::format("Runs {} {} of {}.", key_counts_text(total),
                                                    total.count() == 1 ? "key" : "keys",
                                                    bulk_counted(workflow_count, "workflow"));
  auto& warnings = out["warnings"].emplace_array();
  warnings.insert(warnings.end(), plan.warnings.begin(), plan.warnings.end());
  if (total.is_incomplete)
    warnings.emplace_back("Not all keys were checked for this plan, so the action may run more");
}

boost::json::object planned_item_json(bulk_kind kind, const planned_bulk_item& planned) {
  auto out = bulk_item_json(kind, planned.item);
  if (planned.item.status.state == bulk_item_state::pending)
    out["message"] = planned_item_text(kind, planned);
  if (planned.item.version == 0)
    return out;
  out["previous_version_id"] = planned.previous_version;
  out["run_step_count"] = planned.run_step_count;
  out["kept_step_count"] = planned.kept_step_count;
  out["run_steps"] = boost::json::array(planned.run_steps.begin(), planned.run_steps.end());
  out["warnings"] = boost::json::array(planned.warnings.begin(), planned.warnings.end());
  return out;
}

std::string bulk_plan_summary(const bulk_action& totals) {
  using enum bulk_item_state;
  const auto kind = totals.spec.kind;
  auto text
    = fmt::format("{} {}", bulk_verb(kind),
                  bulk_counted(totals.unfinished(), acts_on_workflows(kind) ? "workflow" : "run"));
  if (totals.count(waiting) > 0)
    text += fmt::format(", {} of them after other runs have finished", totals.count(waiting));
  if (totals.count(skipped) > 0)
    text += fmt::format(". Skips {}", totals.count(skipped));
  if (totals.count(failed) > 0)
    text += fmt::format(". Cannot {} {}", to_string(kind), totals.count(failed));
  return text + ".";
}

boost::json::array bulk_plan_warnings(const bulk_plan& plan) {
  const auto outdated = std::ranges::count_if(plan.items, [](const planned_bulk_item& planned) {
    return planned.item.version < planned.active_version;
  });
  const auto warned = std::ranges::count_if(plan.items, [](const planned_bulk_item& planned) {
    return !planned.warnings.empty();
  });
  boost::json::array warnings;
  if (outdated > 0 && plan.spec.version.empty())
    warnings.emplace_back(
      fmt::format("The active version is newer for {}. To use it, restart with the version active",
                  bulk_counted(outdated, "run")));
  if (warned > 0)
    warnings.emplace_back(fmt::format("See the warnings of {}", bulk_counted(warned, "run")));
  return warnings;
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
  if (auto checked
      = is_rerun ? check_bulk_fields(body, "the body",
                                     {"action", "focus", "from", "to", "states", "history",
                                      "downstream", "partitions", "request_id"})
                 : check_bulk_fields(body, "the body",
                                     {"action", "runs", "workflows", "version", "request_id"});
      !checked)
    return checked.error();
  if (!kind)
    return bad_request("[action] must be restart, stop, kill, acknowledge, pause, resume or rerun");
  bulk_request request{.spec = {.kind = *kind}};
  for (const auto& read :
       {is_rerun ? read_rerun_request(body, request) : read_bulk_targets(body, request),
        read_bulk_version(bulk_field(body, "version"), request.spec),
        read_bulk_request_id(bulk_field(body, "request_id"), request.spec)})
    if (!read)
      return read.error();
  normalize(request);
  return request;
}

boost::json::value bulk_plan_json(const bulk_plan& plan) {
  bulk_action totals{.spec = plan.spec};
  boost::json::array items;
  for (const auto& planned : plan.items) {
    totals.add(planned.item.status.state, 1);
    items.emplace_back(planned.item.scope ? planned_rerun_json(plan, planned)
                                          : planned_item_json(plan.spec.kind, planned));
  }
  boost::json::object out{{"plan_id", plan.id},
                          {"action", upper(to_string(plan.spec.kind))},
                          {"summary", bulk_plan_summary(totals)},
                          {"warnings", bulk_plan_warnings(plan)},
                          {"item_count", plan.items.size()},
                          {"counts", bulk_counts_json(totals)},
                          {"items", std::move(items)}};
  if (plan.spec.kind == bulk_kind::rerun)
    put_rerun_totals(out, plan);
  return out;
}

boost::json::object bulk_action_json(const bulk_action& action) {
  const auto* state = action.end_time == 0      ? "IN_PROGRESS"
                      : action.cancel_time != 0 ? "CANCELLED"
                                                : "COMPLETED";
  boost::json::object out{{"bulk_action_id", action.id},
                          {"action", upper(to_string(action.spec.kind))},
                          {"status", state},
                          {"author", action.spec.author},
                          {"request_id", action.spec.request_id},
                          {"create_time", action.create_time},
                          {"item_count", action.item_count},
                          {"counts", bulk_counts_json(action)}};
  if (!action.spec.version.empty())
    out["version"] = action.spec.version;
  if (!action.spec.focus.empty())
    out["focus"] = action.spec.focus;
  if (action.end_time != 0)
    out["end_time"] = action.end_time;
  if (action.cancel_time != 0) {
    out["cancel_time"] = action.cancel_time;
    out["cancelled_by"] = action.cancelled_by;
  }
  return out;
}

views::json_result read_bulk_action_json(const row_reader& reader, std::int64_t id) {
  auto action = read_bulk_action(reader, id);
  const auto items = action ? read_bulk_items(reader, id) : action.error();
  if (!items)
    return items.error();
  // The items may be newer than the action's row, and the counts must be theirs.
  action->counts.clear();
  boost::json::array listed;
  for (const auto& item : *items) {
    action->add(item.status.state, 1);
    listed.emplace_back(bulk_item_json(action->spec.kind, item));
  }
  auto out = bulk_action_json(*action);
  out["items"] = std::move(listed);
  return boost::json::value(std::move(out));
}

} // namespace tutti::engine
