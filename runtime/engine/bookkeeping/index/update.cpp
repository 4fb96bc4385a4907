#include "runtime/engine/bookkeeping/index/update.hpp"

#include "runtime/access/reach.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/cron/due.hpp"
#include "runtime/engine/bookkeeping/index/datasets.hpp"
#include "runtime/engine/bookkeeping/index/groups.hpp"
#include "runtime/engine/bookkeeping/index/run_terms.hpp"
#include "runtime/engine/bookkeeping/index/uses.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/state/off_causes.hpp"
#include "runtime/model/calendars/workflow_calendar.hpp"
#include "runtime/model/trial_ids.hpp"

#include <algorithm>
#include <set>

// Writes the index rows through which lists find workflows and finished runs without a scan: the
// catalog entry, the uses, and *facets*, which are mostly empty rows with a key such as (owner,
// workflow) or (tag, workflow).
//
// The facets of a definition follow from its catalog entry and its uses. An update computes the
// keys before and after, and writes only the difference. The rows join the decision that made the
// change, so an index is never behind what it describes.
namespace tutti::engine {

namespace {

std::set<std::string> facet_keys(const std::string& id, const std::optional<catalog_entry>& entry) {
  if (!entry)
    return {};
  std::set keys{rows::facet_of(facet::owner, entry->owner, id)};
  for (const auto& tag : entry->tags)
    keys.insert(rows::facet_of(facet::tag, tag, id));
  for (const auto& link : entry->links)
    keys.insert(rows::facet_of(facet::signal, link.signal, id));
  for (const auto& callee : entry->subworkflows)
    keys.insert(rows::facet_of(facet::subworkflow, callee, id));
  for (const auto& name : entry->credentials)
    keys.insert(rows::facet_of(facet::credential, name, id));
  if (entry->paused)
    keys.insert(rows::facet_of(facet::paused, {}, id));
  if (entry->has_idle_triggers)
    keys.insert(rows::facet_of(facet::idle_triggers, {}, id));
  if (!entry->calendar_digest.empty())
    keys.insert(rows::facet_of(facet::calendar, {}, id));
  if (entry->expected)
    keys.insert(rows::facet_of(facet::expected, {}, id));
  return keys;
}

/// The rows by which a list narrows its scope without a scan: by who may see the workflow, by a
/// part of its name, and by whether it is inactive.
std::set<std::string> scope_keys(const std::string& id, const catalog_entry& entry,
                                 bool is_active) {
  std::set<std::string> keys;
  for (const auto& subject : entry.viewers)
    keys.insert(rows::facet_of(facet::viewer, subject, id));
  for (const std::string_view name : {id, entry.name, entry.renamed_to})
    for (const auto& suffix : name_suffixes(name))
      keys.insert(rows::facet_of(facet::name_suffix, suffix, id));
  if (!is_active)
    keys.insert(rows::facet_of(facet::inactive, {}, id));
  return keys;
}

/// The rows from which the empty rows of a workflow follow.
struct indexed_rows {
  std::optional<catalog_entry> entry{};
  std::optional<workflow_uses> uses{};

  std::set<std::string> keys(const std::string& id) const {
    auto all = facet_keys(id, entry);
    if (uses)
      all.merge(use_keys(id, *uses));
    if (uses && entry)
      all.merge(scope_keys(id, *entry, uses->is_active));
    return all;
  }
};

void write_keys_and_uses(const std::string& id, const indexed_rows& before,
                         const indexed_rows& after, std::vector<row_change>& out) {
  auto stale = before.keys(id);
  for (const auto& key : after.keys(id))
    if (stale.erase(key) == 0)
      out.push_back({key, std::string{}});
  for (const auto& key : stale)
    out.push_back({key, std::nullopt});
  if (before.uses != after.uses)
    out.push_back(
      {rows::uses(id), after.uses ? std::optional{model::encode(*after.uses)} : std::nullopt});
}

/// Also updates the count of workflows in the workflow's group. A workflow is counted there while
/// it has a row of uses.
void write_and_count(const std::string& id, const indexed_rows& before, const indexed_rows& after,
                     const surroundings& ctx, outcome& out) {
  // One decision can index a workflow twice, and does not read its own rows.
  const auto has_uses = [&, key = rows::uses(id)] {
    const auto last = std::ranges::find(out.rows.rbegin(), out.rows.rend(), key, &row_change::key);
    return last == out.rows.rend() ? before.uses.has_value() : last->value.has_value();
  };
  const auto had_uses = has_uses();
  write_keys_and_uses(id, before, after, out.rows);
  const auto& entry = after.entry ? after.entry : before.entry;
  const auto holds_trials = entry && entry->trial && model::trial_base_id(id);
  if (has_uses() != had_uses && !holds_trials)
    send_group_change(id, had_uses ? -1 : 1, ctx, out);
}

std::string last_status_key(const std::string& id, model::run_status last) {
  return rows::facet_of(facet::last_status, to_string(last), id);
}

std::string failed_hook_key(const std::string& id, bool on_success) {
  return rows::facet_of(facet::failed_hook, on_success ? "success" : "failure", id);
}

} // namespace

status index_workflow(const workflow_state& state, const model::workflow* definition,
                      const surroundings& ctx, outcome& decided, const record_uses* report) {
  auto& out = decided.rows;
  const auto& reader = *ctx.rows;
  const auto& id = state.workflow_id;
  indexed_rows before;
  before.uses = TUTTI_TRY(read_row<workflow_uses>(reader, rows::uses(id)));
  if (report && before.uses) {
    auto after = before;
    add_computed_uses(*after.uses, *definition, report->computed);
    if (after.uses != before.uses)
      write_keys_and_uses(id, before, after, out);
    return unit{};
  }
  before.entry = TUTTI_TRY(read_row<catalog_entry>(reader, rows::catalog(id)));
  indexed_rows after;
  if (definition) {
    after.entry = catalog_entry_of(state, *definition);
    after.entry->has_idle_triggers = has_idle_triggers(state, *definition);
    auto uses = indexed_uses(state, *definition, before.uses.value_or(workflow_uses{}));
    if (report)
      add_computed_uses(uses, *definition, report->computed);
    after.uses = std::move(uses);
    after.entry->viewers
      = access::viewers_of(id, access::facts_from(state.internal_id, state.snapshot.properties));
  } else {
    for (const auto last : end_statuses)
      out.push_back({last_status_key(id, last), std::nullopt});
    for (const auto kind : {facet::dropped_signals, facet::retention_grace, facet::key_problems,
                            facet::unsearchable_runs})
      out.push_back({rows::facet_of(kind, {}, id), std::nullopt});
    forget_failed_hooks(id, out);
  }
  write_and_count(id, before, after, ctx, decided);
  // An unchanged entry is written too: the event stream learns of the change from it.
  out.push_back(
    {rows::catalog(id), after.entry ? std::optional{model::encode(*after.entry)} : std::nullopt});
  return prune_datasets(id, definition, after.uses && !before.uses, reader, out);
}

void index_run(const std::string& id, run_table_state& state, std::int64_t instance,
               std::int64_t run, const run_summary& summary, std::vector<row_change>& out) {
  if (!is_terminal(summary.status))
    return;
  // The value is the start time in the encoding of keys, without the dummy table ID. Of the run's
  // search terms only the first, the project term, repeats it.
  auto start = rows::key_builder{'\0'}.number(summary.start_time).key.substr(1);
  out.push_back({rows::ended_run(id, instance, run, summary), start});
  if (!summary.has_project_term)
    start.clear();
  for (auto& key : rows::run_terms(id, instance, run, summary))
    out.push_back({std::move(key), std::exchange(start, {})});
  // The last status is that of the highest run that has finished. Success has no index row.
  if (std::pair{instance, run} < std::pair{state.last_ended_instance, state.last_ended_run})
    return;
  state.last_ended_instance = instance;
  state.last_ended_run = run;
  const auto before = std::exchange(state.last_status, summary.status);
  if (before == summary.status)
    return;
  if (is_terminal(before) && before != model::run_status::succeeded)
    out.push_back({last_status_key(id, before), std::nullopt});
  if (summary.status != model::run_status::succeeded)
    out.push_back({last_status_key(id, summary.status), std::string{}});
}

void unindex_run(std::string_view workflow_id, std::int64_t instance, std::int64_t run,
                 const run_summary& summary, std::vector<row_change>& out) {
  out.push_back({rows::ended_run(workflow_id, instance, run, summary), std::nullopt});
  for (auto& key : rows::run_terms(workflow_id, instance, run, summary))
    out.push_back({std::move(key), std::nullopt});
}

void index_unsearchable_runs(const std::string& id, run_table_state& state,
                             std::int64_t last_instance, std::vector<row_change>& out) {
  state.last_unsearchable_instance = last_instance;
  out.push_back({rows::facet_of(facet::unsearchable_runs, {}, id),
                 last_instance != 0 ? std::optional{std::string{}} : std::nullopt});
}

void index_hooks(const std::string& workflow_id, const rows::run_reference& run,
                 const run_summary& summary, std::vector<row_change>& out) {
  out.push_back({failed_hook_key(workflow_id, summary.status == model::run_status::succeeded),
                 summary.hooks_failed ? std::optional{model::encode(run)} : std::nullopt});
}

void forget_failed_hooks(const std::string& workflow_id, std::vector<row_change>& out) {
  for (const auto on_success : {false, true})
    out.push_back({failed_hook_key(workflow_id, on_success), std::nullopt});
}

void index_next_start(std::string_view workflow_id, time_ms before, time_ms after,
                      std::vector<row_change>& out) {
  if (before != 0 && before != after)
    out.push_back({rows::next_start(before, workflow_id), std::nullopt});
  if (after != 0)
    out.push_back({rows::next_start(after, workflow_id), std::string{}});
}

void plan_run(run_summary& summary, const run_spec& spec, const workflow_state& state,
              const model::workflow& definition) {
  const auto fired = std::clamp<time_ms>(spec.initiator.trigger_time.value_or(0), 0,
                                         summary.create_time);
  if (spec.run_id == 1)
    summary.planned_time = fired;
  const auto& due = state.snapshot.properties.due;
  if (!due)
    return;
  // A restart keeps the deadline of its instance.
  const auto begin = spec.run_id > 1 && spec.run_ts > 0 ? std::min(spec.run_ts, summary.create_time)
                                                        : planned_start(summary);
  if (const auto deadline = cron::parse_due(*due, first_timezone_of(definition),
                                            model::working_days_of(definition)))
    summary.due_time = deadline->next(begin);
}

} // namespace tutti::engine
