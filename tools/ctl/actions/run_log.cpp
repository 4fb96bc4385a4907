#include "tools/ctl/actions/run_log.hpp"

#include "runtime/base/list_text.hpp"
#include "tools/ctl/api/failed_steps.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/output/text.hpp"

#include <algorithm>
#include <utility>

namespace tutti::ctl {

namespace {

constexpr std::int64_t merged_iterations_max = 200;

/// Merges the log of a run with those of its iterations, which the API has as runs of their own.
class run_log_collector {
public:
  run_log_collector(const run_log_query& query, const server_link& link)
    : query_(query),
      link_(link) {}

  /// @param prefix of the ids of its steps: `fit[store=318]/` for an iteration
  // NOLINTNEXTLINE(misc-no-recursion): the number of iterations is limited
  status add_run(const run_name& run, const std::string& prefix) {
    const auto steps = prefix.empty() ? query_.steps : std::vector<std::string>{};
    const auto log = TUTTI_TRY(link_.get(target_of(run, steps)));
    add_log(log, prefix);
    const auto progress = TUTTI_TRY(link_.get(run.path() + "/progress"));
    for (const auto& step : elements_of(progress, "steps"))
      if (const auto id = text_of(step, "step_id");
          is_loop_step(step) && (steps.empty() || std::ranges::count(steps, id) > 0))
        TUTTI_TRY(add_loop(run, id, prefix + id));
    return unit{};
  }

  /// In the form of the API's response.
  json_value take() && {
    boost::json::array lines;
    for (auto& line : lines_)
      lines.push_back(std::move(line.second));
    return boost::json::object{{"lines", std::move(lines)},
                               {"match_count", match_count_},
                               {"truncated_steps", std::move(truncated_)},
                               {"unavailable_steps", std::move(unavailable_)}};
  }

private:
  using timed_line = std::pair<std::int64_t, json_value>;

  std::string target_of(const run_name& run, const std::vector<std::string>& steps) const {
    auto target = run.path() + "/logs?limit=" + std::to_string(query_.line_max) + query_.filters;
    for (const auto& step : steps)
      target += "&step=" + client::percent_encode(step);
    return target;
  }

  // NOLINTNEXTLINE(misc-no-recursion): the number of iterations is limited
  status add_loop(const run_name& run, const std::string& id, const std::string& shown) {
    const auto page = get_list(link_,
                               run.path() + "/steps/" + client::percent_encode(id) + "/iterations",
                               std::max<std::int64_t>(iterations_left_, 1));
    // The loop has not started in this run.
    if (!page && page.error().code == ec::not_found)
      return unit{};
    TUTTI_TRY(page);
    auto unread = number_of(*page, "total_count");
    for (const auto& iteration : elements_of(*page, "elements")) {
      if (iterations_left_ == 0)
        break;
      --iterations_left_;
      --unread;
      const run_name own{text_of(iteration, "workflow_id"),
                         number_of(iteration, "workflow_instance_id"),
                         number_of(iteration, "workflow_run_id")};
      const auto prefix = step_place{{}, shown}.below(iteration, "").shown + "/";
      if (auto added = own.run_id == 0 ? status{unit{}} : add_run(own, prefix);
          !added && added.error().code != ec::not_found)
        return added;
    }
    if (unread > 0)
      truncated_.emplace_back(shown);
    return unit{};
  }

  void add_log(const json_value& log, const std::string& prefix) {
    const auto known = std::ssize(lines_);
    // A line without a time stays after the line before it.
    std::int64_t time = 0;
    for (auto line : elements_of(log, "lines")) {
      time = std::max(time, number_of(line, "time"));
      if (auto* fields = line.if_object())
        (*fields)["step_id"] = prefix + text_of(line, "step_id");
      lines_.emplace_back(time, std::move(line));
    }
    std::ranges::inplace_merge(lines_, lines_.begin() + known, {}, &timed_line::first);
    if (std::ssize(lines_) > query_.line_max)
      lines_.erase(lines_.begin(), lines_.end() - query_.line_max);
    match_count_ += number_of(log, "match_count");
    for (const auto& step : strings_of(log, "truncated_steps"))
      truncated_.emplace_back(prefix + step);
    for (const auto& step : strings_of(log, "unavailable_steps"))
      unavailable_.emplace_back(prefix + step);
  }

  const run_log_query& query_;
  const server_link& link_;
  std::vector<timed_line> lines_;
  std::int64_t match_count_ = 0;
  std::int64_t iterations_left_ = merged_iterations_max;
  boost::json::array truncated_;
  boost::json::array unavailable_;
};

run_log_query run_log_query_of(const arguments& flags) {
  run_log_query query;
  for (const auto& list : flags.all("step"))
    for (auto& step : split_list(list))
      query.steps.push_back(std::move(step));
  if (flags.has("find"))
    query.filters += "&find=" + client::percent_encode(flags.text("find"));
  if (flags.has("stdout") != flags.has("stderr"))
    query.filters += flags.has("stdout") ? "&stream=stdout" : "&stream=stderr";
  return query;
}

} // namespace

result<json_value> read_run_log(const server_link& link, const run_name& run,
                                const run_log_query& query) {
  run_log_collector collector{query, link};
  TUTTI_TRY(collector.add_run(run, {}));
  return std::move(collector).take();
}

status print_run_log(const invocation& call, const server_link& link, const run_name& run) {
  const auto merged = TUTTI_TRY(read_run_log(link, run, run_log_query_of(call.given)));
  const auto& log = merged;
  if (call.json && call.form_named) {
    print(call, log, {});
    return unit{};
  }
  const auto& lines = elements_of(log, "lines");
  for (const auto& line : lines) {
    if (call.given.has("times"))
      call.out() << time_text(number_of(line, "time")) << "  ";
    call.out() << "[" << text_of(line, "step_id");
    if (const auto attempt = number_of(line, "attempt"); attempt > 1)
      call.out() << " #" << attempt;
    call.out() << "] " << text_of(line, "text") << "\n";
  }
  if (const auto omitted = number_of(log, "match_count") - std::ssize(lines); omitted > 0)
    call.err() << "tutti: omitted " << counted(omitted, "earlier line")
               << "; name a step to print its whole log\n";
  for (const auto& step : strings_of(log, "truncated_steps"))
    call.err() << "tutti: read only part of the log of step '" << one_line(step) << "'\n";
  if (const auto missing = strings_of(log, "unavailable_steps"); !missing.empty())
    return error{ec::unavailable, "cannot read the logs of " + counted(std::ssize(missing), "step")
                                    + ", such as '" + missing.front() + "'"};
  return unit{};
}

} // namespace tutti::ctl
