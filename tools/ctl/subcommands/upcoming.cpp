#include "runtime/base/api_limits.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/model/json.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <algorithm>
#include <set>
#include <utility>

// `tutti workflow upcoming`: lists the next scheduled starts. The server examines a limited number
// of workflows for each request, so the pages are merged by time until no remaining workflow can
// have an earlier start. If one workflow has nothing due, its next times are computed locally, so a
// user can check a schedule that is turned off.
namespace tutti::ctl {

namespace {

/// ` from TIME until TIME`, as far as the schedule has such limits.
std::string schedule_dates_text(const json_value& trigger) {
  const auto first = std::max(number_of(trigger, "not_before"), number_of(trigger, "start"));
  const auto last = number_of(trigger, "not_after");
  return (first == 0 ? "" : " from " + time_text(first))
         + (last == 0 ? "" : " until " + time_text(last));
}

std::string start_cause_text(const json_value& start) {
  const auto& by = member(start, "trigger");
  if (by.is_null())
    return "once, delayed by " + text_of(start, "user");
  const auto every = text_of(by, "interval");
  return (every.empty() ? text_of(by, "cron") + text_of(by, "expression") : "every " + every) + " "
         + text_of(by, "timezone") + schedule_dates_text(by);
}

list_row starts_row(const json_value& x) {
  return {time_cell(x, "time"), shown_workflow_id(x), text_of(x, "owner"),
          start_cause_text(x) + (text_of(x, "paused") == "true" ? " (paused)" : "")};
}

void keep_earliest_starts(boost::json::array& starts, std::int64_t count) {
  std::ranges::stable_sort(starts, {},
                           [](const json_value& start) { return number_of(start, "time"); });
  starts.resize(std::min(starts.size(), static_cast<std::size_t>(count)));
}

/// Adds the earliest starts of `earlier` to `page`. A workflow that has just fired can be in both.
void merge_starts(boost::json::object& page, const json_value& earlier, std::int64_t count) {
  auto all = elements_of(earlier, "elements");
  const json_value added = page;
  auto total = number_of(earlier, "count") + number_of(added, "count");
  for (const auto& start : elements_of(added, "elements"))
    if (std::ranges::find(all, start) == all.end())
      all.push_back(start);
    else
      --total;
  keep_earliest_starts(all, count);
  page["elements"] = std::move(all);
  page["count"] = total;
  for (const auto* name : {"missing_shards", "delayed_starts", "has_more_delayed_starts"})
    if (const auto& value = member(earlier, name); !value.is_null())
      page[name] = value;
}

/// Continues until no remaining workflow can have one of the first `count` starts.
result<json_value> get_starts(const server_link& link, const std::string& target,
                              std::int64_t count, std::string cursor) {
  constexpr int pages_max = 1000;
  auto all = TUTTI_TRY(get_list(link, target, count, cursor));
  for (auto pages = 1; pages < pages_max; ++pages) {
    const auto& starts = elements_of(all, "elements");
    cursor = text_of(all, "next_cursor");
    if (cursor.empty()
        || (std::ssize(starts) == count
            && number_of(starts.back(), "time") <= number_of(all, "complete_before")))
      break;
    auto page = TUTTI_TRY(get_list(link, target, count, cursor));
    if (!page.is_object())
      break;
    merge_starts(page.as_object(), all, count);
    all = std::move(page);
  }
  return all;
}

/// The table has one list, in which the delayed starts stand among those of schedules.
result<json_value> get_starts_with_delayed(const server_link& link, const std::string& target,
                                           std::int64_t count, std::string cursor) {
  auto page = TUTTI_TRY(get_starts(link, target, count, std::move(cursor)));
  const auto delayed = elements_of(page, "delayed_starts");
  if (delayed.empty())
    return page;
  auto all = elements_of(page, "elements");
  all.insert(all.end(), delayed.begin(), delayed.end());
  keep_earliest_starts(all, count);
  const auto total = number_of(page, "count") + std::ssize(delayed);
  const auto is_incomplete = member(page, "incomplete") == true
                             || member(page, "has_more_delayed_starts") == true;
  auto& fields = page.as_object();
  fields["elements"] = std::move(all);
  fields["count"] = total;
  fields["incomplete"] = is_incomplete;
  return page;
}

/// Empty if the times of any trigger are unknown.
std::set<std::int64_t> next_schedule_times(const json_value& workflow, std::int64_t now_ms) {
  constexpr std::size_t times_max = 3;
  std::set<std::int64_t> times;
  for (const auto& written : elements_of(workflow, "time_triggers")) {
    const auto parsed = model::parse_json<model::time_trigger>(compact(written));
    if (!parsed)
      return {};
    const auto trigger = cron::trigger_of(*parsed);
    const auto schedule = cron::make_schedule(trigger, text_of(workflow, "id"), now_ms);
    // An interval without a start counts from its activation.
    if (!schedule || (trigger.interval && !trigger.start_ms))
      return {};
    auto next = schedule->next(now_ms);
    for (std::size_t i = 0; next && i < times_max; ++i) {
      times.insert(*next);
      next = schedule->next(*next);
    }
  }
  while (times.size() > times_max)
    times.erase(std::prev(times.end()));
  return times;
}

/// Lets users check a schedule that is turned off, or that is not due within the listed period.
std::string schedule_preview(const invocation& call, const json_value& starts) {
  if (call.given.words.empty() || !elements_of(starts, "elements").empty())
    return {};
  const auto found = call.link().get(workflow_path(call.given.words.front()) + "/versions/default");
  if (!found)
    return {};
  std::string lines;
  for (const auto time : next_schedule_times(member(*found, "workflow"), number_of(starts, "now")))
    lines += "  " + time_text(time) + "\n";
  if (!lines.empty())
    lines.insert(0, "Next times of the schedule, if it is on:\n");
  for (const auto& trigger : elements_of(member(*found, "workflow"), "time_triggers"))
    if (const auto dates = schedule_dates_text(trigger); !dates.empty())
      lines += "The schedule applies" + dates + ".\n";
  return lines.empty() ? lines : lines + "\n";
}

exit_code handle_starts(const invocation& call) {
  return show_list(call, "starts",
                   {.head = {"TIME", "WORKFLOW", "OWNER", "TRIGGER"},
                    .row = starts_row,
                    .when_empty = call.given.has("until")
                                    ? "No start is scheduled in that time."
                                    : "No start is scheduled in the next 24 hours.",
                    .remarks = environment_triggers_note(call),
                    .count_max = policy::listed_starts_max,
                    .get = call.json ? get_starts : get_starts_with_delayed,
                    .heading = schedule_preview});
}

} // namespace

command upcoming_subcommand() {
  return {
    .name = "upcoming",
    .summary = "list upcoming scheduled and delayed runs",
    .arguments = {"[ID]", 0, 1},
    .flags = with_filter_flags({{"until", 0, "TIME", "2h or 2026-12-03; 24h by default"},
                                {"number", 'n', "N", "show at most N, 1 to 5000; 50 by default"}}),
    .examples = "  tutti workflow upcoming --until 1h\n",
    .run = handle_starts,
  };
}

} // namespace tutti::ctl
