#include "tools/ctl/actions/run_log.hpp"

#include "config/options/values.hpp"
#include "runtime/base/list_text.hpp"
#include "tools/ctl/output/log_filter.hpp"
#include "tools/ctl/output/statuses.hpp"
#include "tools/ctl/output/text.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <thread>
#include <utility>

// Prints or follows the merged log of a whole run, including its loops and subworkflows. The server
// searches only a part of the tree in each request, so `log_tail` collects the responses and keeps
// the last lines, ordered by their position. Following reads that tail repeatedly and prints what
// the previous one lacked. Whatever is left out, because it is truncated, forbidden, deleted or
// unreachable, is reported on standard error, so that a partial log does not pass for the whole.
//
// A line's *position* is a string from the server that sorts the lines of the whole run. Paging has
// two levels: a *page* is the last lines before a position, and the server's cursor leads through
// the several requests that it takes to search the whole tree for one page.
namespace tutti::ctl {

namespace {

constexpr std::int64_t log_page_lines_max = 10'000;
/// Counting reads every line, so it ends after this many requests.
constexpr int counting_requests_max = 20;
/// Each unreachable log costs a timeout, so the search ends after this many.
constexpr std::size_t unavailable_logs_max = 10;

/// Keeps the last lines of the responses for one or more subtrees.
class log_tail {
public:
  log_tail(const server_link& link, const run_log_query& query) : link_(link), query_(query) {}

  /// Adds the last lines of the step at `path` and everything below it, or of the whole run if
  /// `path` is empty. Reads pages backwards until there are enough lines, or a page is not full.
  status add_subtree(const run_name& run, const std::string& path) {
    const auto size = std::min(query_.line_max, log_page_lines_max);
    const auto target = run.path() + "/tree/log?skip_kept=" + (path.empty() ? "true" : "false")
                        + "&width=2000&last=" + std::to_string(size) + query_.filters
                        + "&path=" + client::percent_encode(path) + "&before=";
    std::string before;
    for (auto left = query_.line_max; left > 0; left -= size) {
      auto page = TUTTI_TRY(read_page(target + before, size));
      const auto is_full = std::ssize(page) == size;
      before = is_full ? page.begin()->first : "";
      lines_.merge(page);
      keep_last(lines_, query_.line_max);
      if (!is_full)
        break;
    }
    return unit{};
  }

  json_value take() && {
    boost::json::array lines;
    for (const auto& [position, line] : lines_) {
      boost::json::object fields{{"step_id", text_of(line, "path")}};
      for (const auto* name : {"attempt", "stream", "offset", "time", "text"})
        fields[name] = member(line, name);
      if (const auto id = text_of(line, "call_workflow_id"); !id.empty())
        fields["call_workflow_id"] = id;
      lines.push_back(std::move(fields));
    }
    boost::json::object log{{"lines", std::move(lines)},
                            {"match_count", std::max<std::int64_t>(count_, std::ssize(lines_))}};
    for (const std::string reason : {"truncated", "unavailable", "forbidden", "missing"})
      log[reason + "_steps"] = boost::json::array(omitted_[reason].begin(), omitted_[reason].end());
    if (!is_count_exact_)
      log["is_count_partial"] = true;
    return log;
  }

private:
  using lines_by_position = std::map<std::string, json_value>;

  static void keep_last(lines_by_position& lines, std::int64_t count) {
    while (std::ssize(lines) > count)
      lines.erase(lines.begin());
  }

  /// The last `size` lines of `target`. Each response has those of one part of the tree.
  result<lines_by_position> read_page(const std::string& target, std::int64_t size) {
    lines_by_position page;
    std::string cursor;
    for (int requests = 0; requests == 0 || !cursor.empty(); ++requests) {
      const auto is_full = std::ssize(page) == size;
      const auto counts = query_.counts_lines && (requests < counting_requests_max || !is_full);
      is_count_exact_ = is_count_exact_ && counts;
      auto request = target;
      request.append("&cursor=").append(cursor).append(counts ? "&count=true" : "");
      // Once nothing is counted, the server can skip lines that are older than all those of the
      // page.
      if (is_full && !counts)
        request.append("&after=").append(page.begin()->first);
      const auto part = TUTTI_TRY(link_.get(request));
      for (const auto& line : elements_of(part, "lines"))
        page.emplace(text_of(line, "position"), line);
      keep_last(page, size);
      count_ += number_of(part, "match_count");
      for (const auto& omission : elements_of(part, "omissions"))
        omitted_[text_of(omission, "reason")].insert(text_of(omission, "path"));
      cursor = omitted_["unavailable"].size() < unavailable_logs_max ? text_of(part, "cursor") : "";
    }
    return page;
  }

  const server_link& link_;
  const run_log_query& query_;
  lines_by_position lines_;
  std::map<std::string, std::set<std::string>> omitted_; ///< paths by reason
  std::int64_t count_ = 0;
  bool is_count_exact_ = true;
};

void print_log_notes(const invocation& call, const json_value& log) {
  const auto omitted = number_of(log, "match_count") - std::ssize(elements_of(log, "lines"));
  if (omitted > 0 && !call.given.has("tail"))
    call.err() << "tutti: omitted "
               << (member(log, "is_count_partial").is_null() ? "" : "at least ")
               << counted(omitted, "earlier line") << "; name a step to print its whole log\n";
  for (const auto& step : strings_of(log, "truncated_steps"))
    call.err() << "tutti: read only part of the log of step '" << one_line(step) << "'\n";
  for (const auto& step : strings_of(log, "forbidden_steps"))
    call.err() << "tutti: you may not view the subworkflow of step '" << one_line(step) << "'\n";
  if (const auto missing = strings_of(log, "missing_steps"); !missing.empty())
    call.err() << "tutti: some logs were deleted or are on a node that is down, such as that of '"
               << one_line(missing.front()) << "'\n";
}

status finish_run_log(const invocation& call, const json_value& log) {
  print_log_notes(call, log);
  if (const auto missing = strings_of(log, "unavailable_steps"); !missing.empty())
    return error{ec::unavailable, "cannot read the logs of " + counted(std::ssize(missing), "step")
                                    + ", such as '" + missing.front() + "'"};
  return unit{};
}

void print_run_log_line(const invocation& call, const json_value& line) {
  if (call.json && call.form_named) {
    call.out() << compact(line) << "\n";
    return;
  }
  if (call.given.has("times"))
    call.out() << time_text(number_of(line, "time")) << "  ";
  const auto shown = [&](const char* field) {
    const auto text = text_of(line, field);
    return call.around.terminal ? filter_log(text, call.how.colour) : text;
  };
  call.out() << "[" << shown("step_id");
  if (const auto attempt = number_of(line, "attempt"); attempt > 1)
    call.out() << " #" << attempt;
  call.out() << "] " << shown("text") << "\n";
}

/// Compares each tail with the one before, because the lines of parallel steps arrive in any order.
class run_log_printer {
public:
  explicit run_log_printer(const invocation& call) : call_(call) {}

  /// Prints each of the last `count` lines that the previous call did not have.
  void print_new(const boost::json::array& lines, std::int64_t count) {
    std::set<std::string> current;
    auto left = std::ssize(lines);
    for (const auto& line : lines) {
      auto key = compact(boost::json::array{member(line, "step_id"), member(line, "attempt"),
                                            member(line, "stream"), member(line, "offset"),
                                            member(line, "text")});
      if (left <= count && !seen_.contains(key)) {
        // Even the first line of a full tail is new, so there may be a gap since the previous one.
        if (current.empty() && left >= log_page_lines_max)
          call_.err() << "tutti: lines may be omitted here; name a step to follow its whole log\n";
        print_run_log_line(call_, line);
      }
      current.insert(std::move(key));
      --left;
    }
    seen_ = std::move(current);
    call_.out().flush();
  }

private:
  const invocation& call_;
  std::set<std::string> seen_;
};

status follow_run_log(const invocation& call, const server_link& link, const run_name& run) {
  auto query = run_log_query_of(call.given);
  // The first round prints only the lines that `--tail` asks for, but reads a full page, so that
  // the next round does not take the older lines for new ones.
  auto count = query.line_max;
  query.line_max = std::max(count, log_page_lines_max);
  query.counts_lines = false;
  for (run_log_printer printer{call}; call.out(); count = query.line_max = log_page_lines_max) {
    const auto start = std::chrono::steady_clock::now();
    const auto progress = TUTTI_TRY(link.get(run.path() + "/progress"));
    const auto log = TUTTI_TRY(read_run_log(link, run, query));
    printer.print_new(elements_of(log, "lines"), count);
    if (run_ended(text_of(progress, "status")))
      return finish_run_log(call, log);
    // A large run is read less often.
    std::this_thread::sleep_for(std::chrono::milliseconds{500}
                                + 4 * (std::chrono::steady_clock::now() - start));
  }
  return unit{};
}

} // namespace

run_log_query run_log_query_of(const arguments& flags) {
  run_log_query query;
  for (const auto& list : flags.all("step"))
    for (auto& step : split_list(list))
      query.steps.push_back(std::move(step));
  if (flags.has("find"))
    query.filters += "&find=" + client::percent_encode(flags.text("find"));
  if (flags.has("stdout") != flags.has("stderr"))
    query.filters += flags.has("stdout") ? "&stream=stdout" : "&stream=stderr";
  query.counts_lines = !flags.has("tail");
  if (flags.has("tail"))
    query.line_max = *config::read_integer(flags.text("tail"), {0, INT64_MAX});
  return query;
}

result<json_value> read_run_log(const server_link& link, const run_name& run,
                                const run_log_query& query) {
  log_tail tail{link, query};
  std::set<std::string> paths{query.steps.begin(), query.steps.end()};
  if (paths.empty())
    paths.emplace();
  for (const auto& path : paths)
    TUTTI_TRY(tail.add_subtree(run, path));
  return std::move(tail).take();
}

status print_run_log(const invocation& call, const server_link& link, const run_name& run) {
  if (call.given.has("follow"))
    return follow_run_log(call, link, run);
  const auto log = TUTTI_TRY(read_run_log(link, run, run_log_query_of(call.given)));
  if (call.json && call.form_named) {
    print(call, log, {});
    return unit{};
  }
  for (const auto& line : elements_of(log, "lines"))
    print_run_log_line(call, line);
  return finish_run_log(call, log);
}

} // namespace tutti::ctl
