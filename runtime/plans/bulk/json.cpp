#include "runtime/plans/bulk/json.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/plans/bulk/rerun_planner.hpp"
#include "runtime/views/partitions/key_range.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <algorithm>

// Writes the two responses about bulk actions: the plan of a dry run, and a stored action with a
// page of its items. It only formats what the planner and the entity have decided. The summary and
// the warnings are worded here, so that the CLI and the web UI show the same text. A rerun counts
// keys instead of runs, and has its own item and totals.
namespace tutti::engine {

namespace {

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
  if (item.instance_id != 0) {
    out["workflow_instance_id"] = item.instance_id;
    out["workflow_run_id"] = item.run_id;
  }
  if (kind == bulk_kind::restart && !item.label.empty())
    out["label"] = item.label;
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
    case bulk_kind::backfill:
    case bulk_kind::rerun:
      return "Backfills";
    case bulk_kind::resume:
      break;
  }
  return "Resumes";
}

std::string planned_item_text(bulk_kind kind, const planned_bulk_item& planned) {
  if (kind == bulk_kind::restart)
    return fmt::format("Restarts with version {}: runs {}, keeps {}", planned.item.version,
                       bulk_counted(planned.shown_steps.run_count, "step"),
                       planned.shown_steps.kept_count);
  if (!planned.item.label.empty())
    return "Stops " + planned.item.label + ", with the times that have no run yet";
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
                       ? "Runs if its inputs change"
                       : fmt::format("Starts {}{} with version {}: {}",
                                     keys.is_incomplete ? "at least " : "",
                                     bulk_counted(keys.count(), "run"), planned.active_version,
                                     key_counts_text(keys));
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
  const auto* without_keys = has_failed_item || !plan.warnings.empty() ? "No run can start."
                                                                       : "Nothing needs a run.";
  out["summary"] = total.count() == 0
                     ? without_keys
                     : fmt::format("Starts {} of {}: {}.", bulk_counted(total.count(), "run"),
                                   bulk_counted(workflow_count, "workflow"),
                                   key_counts_text(total));
  out["omitted_partition_count"] = plan.omitted_partition_count;
  auto& warnings = out["warnings"].emplace_array();
  warnings.insert(warnings.end(), plan.warnings.begin(), plan.warnings.end());
  if (total.is_incomplete)
    warnings.emplace_back(
      "Not all partitions were checked for this plan, so the action may run more");
}

std::string planned_steps_text(const planned_step_counts& steps) {
  auto names = fmt::format("{}", fmt::join(steps.first_to_run, ", "));
  if (const auto more = steps.run_count - std::ssize(steps.first_to_run); more > 0)
    names += fmt::format(" and {} more", more);
  return fmt::format("Runs {}, and keeps {}", names.empty() ? "no step" : names,
                     bulk_counted(steps.kept_count, "result"));
}

/// An item of any action but a rerun. Only a restart has a version, and lists steps.
boost::json::object planned_item_json(bulk_kind kind, const planned_bulk_item& planned) {
  auto out = bulk_item_json(kind, planned.item);
  if (planned.item.status.state == bulk_item_state::pending)
    out["message"] = planned_item_text(kind, planned);
  if (planned.item.version == 0)
    return out;
  out["previous_version_id"] = planned.previous_version;
  // The run is unfinished, so it has no plan yet.
  if (planned.restart_plan_id.empty() && planned.item.status.state == bulk_item_state::waiting)
    return out;
  const auto& all = planned.all_steps;
  out["run_step_count"] = all.run_count;
  out["kept_step_count"] = all.kept_count;
  out["run_steps"] = boost::json::array(all.first_to_run.begin(), all.first_to_run.end());
  out["steps_text"] = planned_steps_text(planned.shown_steps);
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
  boost::json::array warnings(plan.warnings.begin(), plan.warnings.end());
  if (outdated > 0 && plan.spec.version.empty())
    warnings.emplace_back(
      fmt::format("The active version is newer for {}. To use it, restart with the version active",
                  bulk_counted(outdated, "run")));
  if (warned > 0)
    warnings.emplace_back(fmt::format("See the warnings of {}", bulk_counted(warned, "run")));
  return warnings;
}

} // namespace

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
  if (plan.selector) {
    out["unplanned_count"] = plan.unplanned_count;
    out["incomplete"] = plan.is_incomplete;
    out["summary"]
      = fmt::format("{} Also selects {}{} more, which are checked when their turn comes.",
                    bulk_plan_summary(totals), plan.is_incomplete ? "at least " : "",
                    plan.unplanned_count);
  }
  if (!plan.spec.steps.empty())
    out["omitted_date_count"] = plan.omitted_date_count;
  if (plan.spec.restarts_stale_runs())
    out["summary"] = fmt::format("Restarts up to {}.",
                                 bulk_counted(plan.unplanned_count, "stale run"));
  if (plan.spec.kind == bulk_kind::rerun)
    put_rerun_totals(out, plan);
  return out;
}

void bulk_action_response::describe(response_fields<bulk_action_response>& out) {
  using self = bulk_action_response;
  out.schema("BulkAction");
  out.field("bulk_action_id", &self::id);
  out.field("action", [](const self& x) { return upper(to_string(x.spec.kind)); })
    .ref("BulkActionKind");
  const auto state = [](const self& x) -> std::string_view {
    return x.end_time == 0 ? "IN_PROGRESS" : x.cancel_time != 0 ? "CANCELLED" : "COMPLETED";
  };
  out
    .field("status", state,
           "`COMPLETED` means that no item is left. See `counts` for failed items.")
    .one_of({"IN_PROGRESS", "COMPLETED", "CANCELLED"});
  out.field("author", [](const self& x) { return x.spec.author; });
  out.field("request_id", [](const self& x) { return x.spec.request_id; });
  out.field("create_time", &self::create_time);
  out.field("item_count", &self::item_count, "It grows while `selecting` is true.");
  out.field("selecting", [](const self& x) { return x.next_page != 0; }).omit_empty();
  out.field("counts", &bulk_counts_json).ref("BulkCounts");
  out.field("version", [](const self& x) { return x.spec.version; }).omit_empty();
  out.field("focus", [](const self& x) { return x.spec.focus; }).omit_empty();
  out
    .field(
      "steps", [](const self& x) { return x.spec.steps; }, "Of a backfill of steps.")
    .omit_empty();
  out.field("end_time", &self::end_time).omit_empty();
  out.field("cancel_time", &self::cancel_time).omit_empty();
  out.field("cancelled_by", &self::cancelled_by).omit_empty();
  out
    .field("items", &self::items,
           "Up to 1,000, in the order in which each workflow gets them. Absent in lists.")
    .ref("BulkItem");
  out.field("next_cursor", &self::next_cursor, "The `cursor` of the next items.").omit_empty();
}

views::json_result read_bulk_action_json(const row_reader& reader, std::int64_t id,
                                         std::int64_t first) {
  auto stored = TUTTI_TRY(read_bulk_action(reader, id));
  const auto items = TUTTI_TRY(read_bulk_items(reader, id, first));
  bulk_action_response action{std::move(stored)};
  bulk_action page;
  auto& listed = action.items.emplace();
  for (const auto& item : items) {
    page.add(item.status.state, 1);
    listed.emplace_back(bulk_item_json(action.spec.kind, item));
  }
  // The items were read after the action's row, and may be newer. If the page has all of them, the
  // counts are taken from the page, so that the response does not contradict itself.
  if (first == 0 && std::ssize(items) == action.item_count)
    action.counts = page.counts;
  if (const auto next = first + std::ssize(items); next < action.item_count)
    action.next_cursor = std::to_string(next);
  return response_json(action);
}

} // namespace tutti::engine
