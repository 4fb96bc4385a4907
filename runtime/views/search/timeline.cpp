#include "runtime/views/search/timeline.hpp"

#include "runtime/engine/rows/row_key.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/views/lists/key_cursor.hpp"
#include "runtime/views/lists/name_pages.hpp"
#include "runtime/views/survey/reader.hpp"
#include "runtime/views/survey/scheduled_starts.hpp"

#include <map>

// The data of the timeline page, which has one lane for each workflow, with a bar for each run and
// a mark for each upcoming start. It shows thousands of runs, so a finished run is taken from its
// index row alone, and written as a short array. If a limit cuts the list, `complete_since` says
// from which time on no run is missing.
//
// The cursor has two positions, one among the running runs and one among the finished runs. On a
// later page, an empty position means that its list is complete. Only the first page has the
// upcoming starts.
namespace tutti::engine::views::survey {

namespace {

class timeline_builder {
public:
  timeline_builder(reader& read, const query& request) : read_(read), request_(request) {}

  /// Adds the running runs from `position` on. Advances the position, or clears it at the end. Call
  /// it before `add_finished`, so that a run that finishes between the two scans is not lost.
  void add_running(std::string& position) {
    constexpr auto running_max = 2000;
    merged_scan scan{read_};
    // Table "A" has a row for each active run, in the order of workflow IDs.
    scan.add_workflows("A", request_.filter, position);
    for (auto count = 0; count < running_max;) {
      const auto row = scan.next();
      if (!row)
        break;
      auto* to = lane_of(row->id());
      // The client sees the cursor, so it ends at a shown run where possible. Hidden workflows move
      // it only while the page has no run, so that a page of hidden rows still makes progress. A
      // key followed by '\0' is the first possible key after it.
      if (to || count == 0)
        position = to ? std::string{row->suffix()} + '\0' : after_name(row->id());
      if (!to) {
        scan.skip_id(*row);
        continue;
      }
      const auto run = rows::parse_run_key(row->key).value_or(rows::run_key{});
      const auto state
        = read_.row<run_state>(instance_entity(run.workflow_id, run.instance_id, run.run_id),
                               rows::run_state(run.workflow_id, run.instance_id, run.run_id));
      to->runs[{run.instance_id, run.run_id}]
        = {.start_time = state && state->launched ? state->start_time : request_.now};
      ++count;
    }
    if (!scan.more())
      position.clear();
  }

  /// Adds the finished runs, the newest first, and advances or clears `position` like
  /// `add_running`. Returns the time since which no finished run is missing.
  time_ms add_finished(std::string& position) {
    // The scan is descending. It may visit more rows than it lists, because the filter hides some.
    merged_scan scan{read_, true, static_cast<std::size_t>(5 * timeline_runs_max)};
    auto range = request_;
    // `until` limits only the upcoming starts. A run that has finished just now must be included.
    range.until = far_future_ms;
    for (shard_no shard = 0; shard < read_.from.shards; ++shard)
      for (const auto status : end_statuses)
        scan.add_ended(shard, status, range, position);
    auto oldest = request_.now;
    for (std::size_t count = 0; count < request_.first;) {
      const auto row = scan.next();
      const auto key = row ? rows::parse_ended_key(row->key) : std::nullopt;
      if (!key)
        break;
      oldest = key->end_time;
      auto* to = lane_of(key->run.workflow_id);
      // Hidden workflows move the cursor only while the page is empty, as in `add_running`.
      if (to || count == 0)
        position = row->suffix();
      if (to) {
        // The index row holds the start time, which is 0 if the run has none.
        const auto start = static_cast<time_ms>(rows::read_number(row->value, 0));
        to->runs[{key->run.instance_id, key->run.run_id}]
          = {.status = key->status, .start_time = start == 0 ? oldest : start, .end_time = oldest};
        ++count;
      }
    }
    if (scan.more())
      return oldest + 1;
    position.clear();
    return request_.since;
  }

  /// Adds the scheduled starts until `until`. Returns false if some are missing.
  bool add_upcoming() {
    auto range = request_;
    range.first = 2000;
    const auto starts = read_.take(find_scheduled_starts(read_, range));
    if (!starts)
      return false;
    for (const auto& [time, start] : starts->earliest)
      if (auto* to = lane_of(start.workflow_id); to && !start.workflow->paused)
        to->upcoming.emplace_back(time);
    return !starts->incomplete && starts->count == std::ssize(starts->earliest);
  }

  json::array projects() const {
    std::map<std::string, json::array> by_project;
    for (const auto& [id, one] : lanes_)
      if (!one.runs.empty() || !one.upcoming.empty())
        by_project[model::project_of_name(model::plain_name(id)).value_or("")].push_back(
          json::object{
            {"workflow_id", text(id)}, {"runs", runs_json(one)}, {"upcoming", one.upcoming}});
    json::array out;
    for (auto& [name, workflows] : by_project)
      out.push_back(json::object{{"name", text(name)}, {"workflows", std::move(workflows)}});
    return out;
  }

private:
  struct bar {
    model::run_status status = model::run_status::in_progress;
    time_ms start_time = 0;
    time_ms end_time = 0;
  };

  struct lane {
    bool is_shown = false;
    /// By instance and run number.
    std::map<std::pair<std::int64_t, std::int64_t>, bar> runs;
    json::array upcoming;
  };

  /// Null if the workflow is not shown.
  lane* lane_of(const std::string& id) {
    const auto [at, is_new] = lanes_.try_emplace(id);
    if (is_new)
      at->second.is_shown = read_.is_watched(id, request_.filter);
    return at->second.is_shown ? &at->second : nullptr;
  }

  /// Each run is `[instance, run, status, start time, duration]`.
  json::array runs_json(const lane& one) const {
    json::array out;
    for (const auto& [numbers, run] : one.runs) {
      const auto end = is_terminal(run.status) ? run.end_time : request_.now;
      out.push_back(json::array{numbers.first, numbers.second, text(to_string(run.status)),
                                run.start_time, std::max<time_ms>(end - run.start_time, 0)});
    }
    return out;
  }

  reader& read_;
  const query& request_;
  std::map<std::string, lane> lanes_;
};

} // namespace

json_result run_timeline(const shard_reader& from, const query& request) {
  reader read{from};
  timeline_builder timeline{read, request};
  json::object out{{"now", request.now}, {"since", request.since}, {"until", request.until}};
  auto cursor = TUTTI_TRY(decode_key_cursor(request.cursor));
  auto& [running, finished] = cursor;
  const auto is_first = request.cursor.empty();
  if (is_first || !running.empty())
    timeline.add_running(running);
  out["running_incomplete"] = !running.empty();
  out["complete_since"] = is_first || !finished.empty() ? timeline.add_finished(finished)
                                                        : request.since;
  out["upcoming_incomplete"] = is_first && !timeline.add_upcoming();
  const auto more = cursor != key_cursor{};
  out["page_info"] = page_info(more ? encode_key_cursor(cursor) : "", more);
  out["projects"] = timeline.projects();
  return read.finish(std::move(out));
}

} // namespace tutti::engine::views::survey
