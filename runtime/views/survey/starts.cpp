#include "runtime/views/survey/starts.hpp"

#include "runtime/cron/schedule.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/engine/state/delayed_start.hpp"
#include "runtime/engine/state/schedule.hpp"
#include "runtime/model/json.hpp"
#include "runtime/views/survey/scheduled_starts.hpp"

#include <charconv>
#include <set>

// Lists the upcoming scheduled starts of all workflows. The index holds only the next start of each
// workflow. The workflows are visited in that order, and their triggers are expanded up to the end
// of the window.
//
// One response expands a limited number of workflows. It then returns a cursor and
// `complete_before`, the time before which the remaining workflows have no start, so that a client
// can merge the pages by time.
namespace tutti::engine::views::survey {

namespace {

/// One response expands the triggers of this many workflows, or of a page if that is larger. Each
/// further workflow counts with one start.
constexpr std::size_t followed_max = 200;
/// The same limit if the filter names an owner or a tag.
constexpr std::size_t followed_of_facet_max = 1000;
/// Beyond this count, only the starts that belong on the page are computed.
constexpr std::int64_t starts_counted_max = 5000;

/// Counts the starts, and keeps the earliest `query::first` of them.
struct start_list : scheduled_starts {
  void add(const cron::schedule& trigger, const scheduled_start& element, const query& asked) {
    for (auto time = trigger.next(asked.now); time && *time <= asked.until;
         time = asked.next_only ? std::nullopt : trigger.next(*time)) {
      ++count;
      if (earliest.size() < asked.first || *time < earliest.rbegin()->first)
        earliest.emplace(*time, element);
      else if (count > starts_counted_max) {
        incomplete = true;
        return;
      }
      if (earliest.size() > asked.first)
        earliest.erase(std::prev(earliest.end()));
    }
  }
};

/// A schedule has a copy of its triggers, unless a release before protocol 3 has written it.
std::vector<model::time_trigger> triggers_in_force(reader& read, const std::string& id,
                                                   schedule_state& schedule) {
  if (!schedule.definitions.empty())
    return std::move(schedule.definitions);
  const auto state = read.workflow(id);
  auto definition = state ? read.definition(*state) : std::nullopt;
  if (!definition || !definition->time_triggers)
    return {};
  return std::move(*definition->time_triggers);
}

/// Reads only two small rows of the workflow, because the timeline follows thousands, and few of
/// them share a block of the store.
void follow_triggers(start_list& list, reader& read, const std::string& id, const query& asked) {
  const auto* workflow = read.entry(id);
  auto schedule = workflow ? read.take(read_schedule(read.from, id)).value_or(std::nullopt)
                           : std::nullopt;
  if (!schedule)
    return;
  std::set<std::string> seen;
  for (auto& written : triggers_in_force(read, id, *schedule)) {
    const auto trigger = cron::trigger_of(written);
    const auto made = cron::make_schedule(trigger, id, schedule->subscribed);
    if (made && seen.insert(cron::trigger_text(trigger)).second)
      list.add(*made,
               {.workflow_id = id,
                .workflow = workflow,
                .trigger = std::make_shared<model::time_trigger>(std::move(written))},
               asked);
  }
}

upcoming_start upcoming_start_of(time_ms time, const scheduled_start& start) {
  const auto unless_empty = [](const std::string& text) {
    return text.empty() ? std::nullopt : std::optional{text};
  };
  auto trigger = *start.trigger;
  if (trigger.calendar) // A list of starts has no other sign of the calendar.
    trigger.on_holiday = trigger.on_holiday.value_or("skip");
  return {.time = time,
          .workflow_id = start.workflow_id,
          .renamed_to = unless_empty(start.workflow->renamed_to),
          .owner = unless_empty(start.workflow->owner),
          .paused = start.workflow->paused,
          .trigger = model::to_json(trigger)};
}

/// Where the scan of the next starts begins. A cursor is `TIME:WORKFLOW`.
result<std::string> first_start_row(const query& request) {
  const auto& cursor = request.cursor;
  // The first page has no lower bound, because a schedule that is catching up is listed under a
  // start in the past.
  if (cursor.empty())
    return std::string{};
  time_ms time = 0;
  const auto [end, failure] = std::from_chars(cursor.data(), cursor.data() + cursor.size(), time);
  if (failure != std::errc{} || *end != ':' || time < 0)
    return bad_request("cursor must be the next_cursor of an earlier response");
  return rows::next_start(time, end + 1).substr(1) + '\0';
}

/// Builds the rows in [low, high) that the index of starts would have for a scope, from its
/// schedules (table "f"). For a few workflows, that is cheaper than scanning the index of all.
/// Nothing if the scope has too many.
std::optional<std::deque<merged_scan::item>> starts_of_scope(reader& read, shard_no shard,
                                                             const prefix_set& scope,
                                                             const std::string& low,
                                                             const std::string& high) {
  if (scope.is_all())
    return std::nullopt;
  merged_scan schedules{read, false, scope_rows_max(read.from.shards)};
  schedules.add(shard, "f", {}, {}, scope);
  std::deque<merged_scan::item> found;
  while (const auto row = schedules.next()) {
    const auto schedule = read.take(model::decode<schedule_state>(row->value));
    const auto time = schedule ? next_run(*schedule) : 0;
    merged_scan::item start{rows::next_start(time, row->id()), {}, 1};
    if (time != 0 && low <= start.suffix() && start.suffix() < high)
      found.push_back(std::move(start));
  }
  std::ranges::sort(found, {}, &merged_scan::item::key);
  return schedules.more() ? std::nullopt : std::optional{std::move(found)};
}

/// Adds the next start of each workflow, from its schedule or from the index (table "3").
void add_next_starts(merged_scan& scan, reader& read, const query& request,
                     const std::string& low) {
  const auto high = rows::next_start(request.until + 1, {}).substr(1);
  for (shard_no shard = 0; shard < read.from.shards; ++shard)
    if (auto found = starts_of_scope(read, shard, read.scope(shard, request.filter), low, high))
      scan.add_items(std::move(*found));
    else
      scan.add(shard, "3", low, high);
}

/// Expands the workflows in the order of their next starts, and sets the cursor if some remain.
status follow_index(start_list& list, reader& read, const query& request) {
  const auto first_row = TUTTI_TRY(first_start_row(request));
  const auto has_facet = !request.filter.owner.empty() || !request.filter.tag.empty();
  const auto limit = std::max(has_facet ? followed_of_facet_max : followed_max, request.first);
  merged_scan scan{read};
  add_next_starts(scan, read, request, first_row);
  std::set<std::string> seen;
  time_ms last_time = 0;
  std::string last_id;
  auto has_visible = false;
  while (const auto row = scan.next()) {
    const auto id = row->id_after_time();
    const auto is_match = read.matches_existing(id, request.filter)
                          && (seen.size() > limit || seen.insert(id).second);
    if (seen.size() > limit) {
      list.count += is_match ? 1 : 0;
      continue;
    }
    if (is_match)
      follow_triggers(list, read, id, request);
    // The cursor names a hidden workflow only if it cannot move on otherwise.
    if (const auto is_visible = read.from.shows_workflow(id); is_visible || !has_visible) {
      has_visible = is_visible;
      last_time = static_cast<time_ms>(rows::read_number(row->suffix(), 0));
      last_id = id;
    }
  }
  if (seen.size() > limit || scan.more()) {
    list.incomplete = true;
    list.next_cursor = std::to_string(last_time) + ":" + last_id;
    list.complete_before = last_time;
  }
  return unit{};
}

/// The table is ordered by workflow and then by time, and has rows only while starts wait.
void add_delayed_starts(starts_response& out, reader& read, const query& request) {
  const auto table = rows::key_builder{rows::table_named("delayed_starts")}.key;
  merged_scan scan{read};
  for (shard_no shard = 0; shard < read.from.shards; ++shard)
    scan.add(shard, table, {}, {}, read.scope(shard, request.filter));
  auto& starts = out.delayed_starts;
  while (const auto row = scan.next()) {
    const auto id = row->id();
    const auto* workflow = read.matches(id, request.filter) ? read.entry(id) : nullptr;
    const auto delayed = workflow ? read.take(model::decode<delay_start>(row->value))
                                  : std::nullopt;
    const auto is_due = delayed && delayed->start_time <= request.until;
    if (is_due)
      starts.push_back(
        {.time = delayed->start_time,
         .workflow_id = id,
         .renamed_to = workflow->renamed_to,
         .owner = workflow->owner,
         .paused = workflow->paused,
         .request_id = delayed->start.uuid,
         .user = delayed->start.request.initiator.user.value_or(model::user{}).name});
    if (!is_due || request.next_only)
      scan.skip_id(*row);
  }
  std::ranges::stable_sort(starts, {}, &upcoming_delayed_start::time);
  out.has_more_delayed_starts = scan.more() || starts.size() > request.first;
  starts.resize(std::min(starts.size(), request.first));
}

} // namespace

result<scheduled_starts> find_scheduled_starts(reader& read, const query& request) {
  start_list list;
  TUTTI_TRY(follow_index(list, read, request));
  return scheduled_starts{std::move(list)};
}

json_result starts(const shard_reader& from, const query& asked) {
  reader read{from};
  const auto list = TUTTI_TRY(find_scheduled_starts(read, asked));
  starts_response out{.now = asked.now,
                      .until = asked.until,
                      .count = list.count,
                      .incomplete = list.incomplete,
                      .next_cursor = list.next_cursor,
                      .complete_before = list.complete_before};
  if (asked.cursor.empty())
    add_delayed_starts(out, read, asked);
  for (const auto& [time, start] : list.earliest)
    out.elements.push_back(upcoming_start_of(time, start));
  return read.finish(response_json(out));
}

void upcoming_start::describe(response_fields<upcoming_start>& out) {
  out.schema("PlannedStart");
  out.field("time", &upcoming_start::time);
  out.field("workflow_id", &upcoming_start::workflow_id);
  out.field("renamed_to", &upcoming_start::renamed_to, "The present ID of a renamed workflow.");
  out.field("owner", &upcoming_start::owner);
  out.field("paused", &upcoming_start::paused).omit_empty();
  out.field("trigger", &upcoming_start::trigger).ref("TimeTrigger");
}

void upcoming_delayed_start::describe(response_fields<upcoming_delayed_start>& out) {
  using self = upcoming_delayed_start;
  out.schema("PlannedDelayedStart", "A single start that a user has requested for a later time.");
  out.field("time", &self::time);
  out.field("workflow_id", &self::workflow_id);
  out.field("renamed_to", &self::renamed_to, "The present ID of a renamed workflow.").omit_empty();
  out.field("owner", &self::owner);
  out.field("paused", &self::paused).omit_empty();
  out.field("request_id", &self::request_id, "Cancels the start.");
  out.field("user", &self::user);
}

void starts_response::describe(response_fields<starts_response>& out) {
  using self = starts_response;
  out.schema("PlannedStarts");
  out.field("now", &self::now);
  out.field("until", &self::until);
  out.field("count", &self::count);
  out.field("incomplete", &self::incomplete, "There are more starts than `count`, or may be.");
  out.field("elements", &self::elements, "Those of schedules.");
  out
    .field("delayed_starts", &self::delayed_starts,
           "The earliest first, and only on the first page. `count` does not include them.")
    .omit_empty();
  out.field("has_more_delayed_starts", &self::has_more_delayed_starts).omit_empty();
  out
    .field("next_cursor", &self::next_cursor,
           "Pass it as `cursor` for the remaining workflows, and merge their starts by time.")
    .omit_empty();
  out
    .field("complete_before", &self::complete_before,
           "The remaining workflows have no start before this time.")
    .omit_empty();
  out.field("missing_shards", &self::missing_shards).ref("MissingShards");
}

} // namespace tutti::engine::views::survey
