#include "config/options/values.hpp"
#include "tools/ctl/actions/backfill_progress.hpp"
#include "tools/ctl/actions/iterations.hpp"
#include "tools/ctl/actions/param_warnings.hpp"
#include "tools/ctl/actions/partial_backfill.hpp"
#include "tools/ctl/api/follow.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/api/request_pacer.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/backfill_pages.hpp"
#include "tools/ctl/run_param.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <limits>
#include <set>
#include <thread>

// `tutti backfill`: starts, lists, shows, stops and resumes backfills. The server stores a backfill
// and starts its runs, so the command can be interrupted or repeated without harm. `--wait` only
// observes: it repeats the request as a dry run, or reads the stored backfill, until no time is
// running or queued or the backfill is blocked. It remembers the times that it has not seen
// succeed, so that a failed run that retention removes meanwhile still causes exit code 1.
//
// A *time* is one scheduled time of the range, with a state such as `missing`, `running` or `done`.
// A response describes either a range (the dry run) or one stored backfill, which has a `status`.
namespace tutti::ctl {

namespace {

std::vector<flag> backfill_flags() {
  return {
    {"from", 0, "TIME", "the first day, 2026-01-01, or time, 2026-01-01T06:00"},
    {"to", 0, "TIME", "the last day or time, inclusive"},
    {"timezone", 0, "ZONE", "time zone of --from and --to; default: the schedule's, or UTC"},
    {"daily", 0, "", "start one run per day, regardless of the schedule"},
    {"by-run-time", 0, "", "select by RUN_TS, even with backfill_by_interval_start"},
    {"param", 'p', "NAME=VALUE", "set a param of all runs; can be repeated"},
    literal_flag,
    {"name", 0, "TEXT", "start a separate backfill, which reruns completed times"},
    {"step", 0, "STEP",
     "run only this step and its downstream steps, in the existing runs; can be repeated"},
    {"keep", 0, "STEP", "with --step: keep this step although it is outdated; can be repeated"},
    {"only", 0, "STATES",
     "run only the dates that are failed, stale or missing, as in "
     "--only failed,stale"},
    {"concurrency", 0, "N", "at most N runs at a time; above 1 needs run_strategy: parallel"},
    {"dry-run", 0, "", "only show what is done, running and missing"},
    {"restart-failed", 0, "", "also restart failed and stopped runs, with the active version"},
    {"wait", 'w', "", "wait until all runs have finished; exit with 1 unless all succeeded"},
    {"list", 0, "", "list the backfills of the workflow"},
    {"show", 0, "NUMBER", "show one backfill with the result of each time"},
    {"stop", 0, "NUMBER", "stop the runs of one backfill, and no others"},
    {"resume", 0, "NUMBER", "continue the stopped times of one backfill"}};
}

using backfill_reader = std::function<result<json_value>()>;

// -- waiting --------------------------------------------------------------------------------------

/// Follows a backfill until nothing more will happen without a person.
class backfill_wait {
public:
  backfill_wait(const invocation& call, backfill_reader read)
    : call_(call),
      link_(call.link()),
      read_(std::move(read)) {}

  result<json_value> until_finished(json_value now) {
    call_.around.interrupts.set(
      [&err = call_.err()] { err << "\ntutti: the backfill continues on the server\n"; });
    // A response has a line for each time, so the progress of a large backfill is read less often.
    const auto interval_ms = 1000 + std::min<std::int64_t>(number_of(now, "total"), 10'000);
    request_pacer pacer{std::chrono::milliseconds{interval_ms / 2}};
    if (text_of(now, "has_more") == "true")
      now = TUTTI_TRY(read_patiently());
    for (observe(now); is_moving(now); observe(now)) {
      report_progress(now);
      pacer.wait_for_turn();
      // The next read reports a lasting error.
      if (const auto path = awaited_path(now); !path.empty())
        (void)link_.get(with_wait(path, interval_ms));
      now = TUTTI_TRY(read_patiently());
    }
    call_.around.interrupts.clear();
    return now;
  }

  /// The number of times whose runs were removed before they were seen to succeed. That can happen
  /// if no stored backfill has their results: the schedule has started them, or the cluster is
  /// being upgraded.
  std::int64_t lost() const { return lost_; }

private:
  using clock = std::chrono::steady_clock;

  static bool is_moving(const json_value& now) {
    return (backfill_count(now, "running") + backfill_count(now, "queued") > 0
            || text_of(now, "status") == "IN_PROGRESS")
           && text_of(now, "blocked") != "true";
  }

  /// The route to long-poll for the next change: the stored backfill that `now` describes, or the
  /// backfill or run of the last unfinished time. Empty if there is none.
  static std::string awaited_path(const json_value& now) {
    const auto& times = elements_of(now, "runs");
    const auto last = std::find_if(times.rbegin(), times.rend(), [](const json_value& time) {
      const auto state = text_of(time, "state");
      return state == "running" || state == "queued";
    });
    const auto is_stored = !text_of(now, "status").empty();
    const auto& awaited = is_stored || last == times.rend() ? now : *last;
    const auto workflow_id = text_of(now, "workflow_id");
    if (const auto id = number_of(awaited, "backfill_id"); id != 0)
      return workflow_path(workflow_id) + "/backfills/" + std::to_string(id);
    const auto instance = number_of(awaited, "workflow_instance_id");
    return instance == 0 ? "" : instance_path(workflow_id, instance) + "/runs/latest/status";
  }

  /// Outlasts a restart of the server.
  result<json_value> read_patiently() const {
    const auto deadline = clock::now() + std::chrono::minutes{1};
    for (;; std::this_thread::sleep_for(std::chrono::seconds{1}))
      if (auto out = read_(); out || exit_code_of_error(out.error().code) == exit_code::refused
                              || clock::now() >= deadline)
        return out;
  }

  /// Tracks the times that have a run but no success yet. If one becomes `missing`, its run is
  /// lost.
  void observe(const json_value& now) {
    for (const auto& x : elements_of(now, "runs")) {
      const auto state = text_of(x, "state");
      const auto time = number_of(x, "run_ts");
      if (state == "missing")
        lost_ += static_cast<std::int64_t>(unconfirmed_.erase(time));
      else if (state == "done")
        unconfirmed_.erase(time);
      else if (state != "future")
        unconfirmed_.insert(time);
    }
  }

  void report_progress(const json_value& now) {
    constexpr std::chrono::seconds quiet{3};
    if (auto counts = backfill_counts(now); counts != counts_) {
      counts_ = std::move(counts);
      call_.err() << counts_ << "\n";
      last_report_ = clock::now();
    }
    if (clock::now() - last_report_ < quiet)
      return;
    last_report_ = clock::now();
    if (auto reason = reason_of(now); std::exchange(reason_, reason) != reason && !reason.empty())
      call_.err() << "waiting: " << reason << "\n";
  }

  std::string reason_of(const json_value& now) const {
    if (const auto message = text_of(now, "message"); !message.empty())
      return one_line(message);
    const auto* state = backfill_count(now, "running") > 0 ? "running" : "queued";
    for (const auto& x : elements_of(now, "runs"))
      if (const auto instance = number_of(x, "workflow_instance_id");
          instance != 0 && text_of(x, "state") == state) {
        const auto link = call_.link();
        const auto run = latest_run(link, {.workflow_id = text_of(now, "workflow_id"),
                                           .instance_id = instance,
                                           .step_id = {}});
        return run ? first_reason(link, *run) : std::string{};
      }
    return {};
  }

  const invocation& call_;
  server_link link_;
  backfill_reader read_;
  std::set<std::int64_t> unconfirmed_;
  std::int64_t lost_ = 0;
  std::string counts_;
  std::string reason_;
  clock::time_point last_report_ = clock::now();
};

/// Prints the response, after the wait if there is one.
exit_code finish_backfill(const invocation& call, result<json_value> response,
                          backfill_reader read) {
  if (!response)
    return report(call, response.error());
  for (const auto& warning : elements_of(*response, "warnings"))
    if (warning.is_string())
      call.err() << "warning: " << one_line(warning.get_string()) << "\n";
  if (const auto total = number_of(*response, "total");
      total > 0 && text_of(*response, "started") == "0"
      && backfill_count(*response, "done") == total)
    call.err() << "tutti: nothing was started, because each time has a successful run; to repeat "
                  "them, give the backfill a new --name\n";
  if (!call.given.has("wait")) {
    print(call, *response, backfill_page(*response, call.how));
    return exit_code::ok;
  }
  backfill_wait wait{call, std::move(read)};
  auto last = wait.until_finished(*response);
  if (!last)
    return report(call, last.error());
  for (const auto* name : {"started", "warnings"})
    if (last->is_object() && !member(*response, name).is_null())
      last->as_object()[name] = member(*response, name);
  print(call, *last, backfill_page(*last, call.how));
  if (wait.lost() > 0)
    call.err() << "tutti: retention removed " << counted(wait.lost(), "run")
               << " that had failed or whose result is unknown\n";
  const auto unsuccessful = backfill_count(*last, "failed") + backfill_count(*last, "stopped")
                            + backfill_count(*last, "queued") + wait.lost();
  return unsuccessful > 0 || text_of(*last, "status") == "STOPPED" ? exit_code::run_failed
                                                                   : exit_code::ok;
}

// -- requests -------------------------------------------------------------------------------------

/// Rejects flags that mean nothing beside `mode`.
status check_backfill_flags(const arguments& args, std::string_view mode,
                            std::initializer_list<std::string_view> allowed) {
  for (const auto& x : backfill_flags())
    if (x.name != mode && args.has(x.name) && std::ranges::count(allowed, x.name) == 0)
      return error{ec::bad_request,
                   "--" + std::string{mode} + " cannot be combined with --" + std::string{x.name}};
  return unit{};
}

result<std::int64_t> backfill_number(const arguments& args, const std::string& flag_name,
                                     std::int64_t max) {
  auto out = config::read_integer(args.text(flag_name), {1, max});
  if (!out)
    return error{ec::bad_request,
                 "--" + flag_name + " " + args.text(flag_name) + ": " + out.error().message};
  return out;
}

/// What a start and a resume share.
result<boost::json::object> backfill_options_body(const arguments& args) {
  boost::json::object body;
  if (args.has("restart-failed"))
    body["restart_failed"] = true;
  if (args.has("concurrency")) {
    const auto concurrency = TUTTI_TRY(backfill_number(args, "concurrency", 10'000));
    body["concurrency"] = concurrency;
  }
  return body;
}

status check_backfill_range(const arguments& args) {
  if (!args.has("from") || !args.has("to"))
    return error{ec::bad_request,
                 "--from and --to are required, such as --from 2026-01-01 --to 2026-01-31"};
  return unit{};
}

result<boost::json::object> backfill_body(const invocation& call) {
  const auto& args = call.given;
  TUTTI_TRY(check_backfill_range(args));
  if (args.has("dry-run") && args.has("restart-failed"))
    return error{ec::bad_request, "--dry-run cannot be combined with --restart-failed"};
  auto body = backfill_options_body(args);
  TUTTI_TRY(body);
  (*body)["daily"] = args.has("daily");
  (*body)["dry_run"] = args.has("dry-run");
  if (args.has("by-run-time"))
    (*body)["by_run_time"] = true;
  for (const auto* name : {"from", "to", "timezone", "name"})
    if (args.has(name))
      (*body)[name] = args.text(name);
  if (sets_params(args)) {
    const auto workflow = stored_workflow(call.link(), args.words.front(), "default");
    auto values = TUTTI_TRY(read_param_flags(args, object_of(workflow, "params")));
    print_param_warnings(call, values, args.words.front() + ": warning: ");
    (*body)["run_params"] = std::move(values);
  }
  return body;
}

/// Reads the progress of a range that one response cannot list. Such a range is slow to count, so
/// its newest backfill stands for it while that is in progress. After that the range is read, since
/// other backfills and runs may still have times in it.
result<json_value> read_large_range(const server_link& link, const std::string& backfill_path,
                                    const backfill_reader& read_range) {
  auto stored = TUTTI_TRY(link.get(backfill_path));
  const auto state = text_of(stored, "status");
  if (state == "IN_PROGRESS")
    return stored;
  auto range = TUTTI_TRY(read_range());
  const auto count = [&](std::string_view name) { return backfill_count(range, name); };
  // Only the backfill knows what became of these times.
  if (state != "SUCCEEDED" && count("missing") + count("unchecked") > 0
      && count("queued") + count("running") == 0)
    return stored;
  return range;
}

exit_code backfill_range(const invocation& call) {
  auto body = backfill_body(call);
  if (!body)
    return report_usage(call, body.error().message);
  const auto link = call.link();
  const auto send = [&] {
    return link.send_again("POST", workflow_path(call.given.words.front()) + "/actions/backfill",
                           compact(*body), "application/json");
  };
  auto response = send();
  // From here on, `send` only reads the progress.
  (*body)["dry_run"] = true;
  auto last = response ? *response : json_value{};
  const auto read = [&] {
    if (const auto id = text_of(last, "backfill_id");
        !id.empty() && text_of(last, "has_more") == "true")
      return read_large_range(link, workflow_path(call.given.words.front()) + "/backfills/" + id,
                              send);
    auto plan = send();
    if (plan && !has_all_served_times(*plan, last))
      plan = refresh_backfill_times(call, last);
    if (plan)
      last = *plan;
    return plan;
  };
  return finish_backfill(call, std::move(response), read);
}

exit_code list_backfills(const invocation& call) {
  if (auto ok = check_backfill_flags(call.given, "list", {}); !ok)
    return report_usage(call, ok.error().message);
  const auto list = sum_pages(call.link(),
                              workflow_path(call.given.words.front()) + "/backfills?first=1000");
  if (!list)
    return report(call, list.error());
  print(call, *list, backfill_list_page(*list, call.how));
  return exit_code::ok;
}

/// `action` is `show`, `stop` or `resume`.
exit_code act_on_backfill(const invocation& call, const std::string& action) {
  const auto& args = call.given;
  const auto flags = action == "resume"
                       ? check_backfill_flags(args, action,
                                              {"restart-failed", "concurrency", "wait"})
                     : action == "show" ? check_backfill_flags(args, action, {"wait"})
                                        : check_backfill_flags(args, action, {});
  if (!flags)
    return report_usage(call, flags.error().message);
  const auto id = backfill_number(args, action, std::numeric_limits<std::int64_t>::max());
  const auto body = backfill_options_body(args);
  if (!id || !body)
    return report_usage(call, (id ? body.error() : id.error()).message);
  const auto link = call.link();
  const auto path = workflow_path(args.words.front()) + "/backfills/" + std::to_string(*id);
  const auto read = [&] { return link.get(path); };
  if (action == "show")
    return finish_backfill(call, read(), read);
  return finish_backfill(
    call, link.send_again("POST", path + "/actions/" + action, compact(*body), "application/json"),
    read);
}

exit_code backfill_part_of_range(const invocation& call) {
  const auto& args = call.given;
  const auto flags = args.has("step")
                       ? check_backfill_flags(args, "step",
                                              {"from", "to", "only", "keep", "name",
                                               "restart-failed", "dry-run", "wait"})
                       : check_backfill_flags(args, "only", {"from", "to", "dry-run", "wait"});
  if (!flags)
    return report_usage(call, flags.error().message);
  if (const auto range = check_backfill_range(args); !range)
    return report_usage(call, range.error().message);
  return request_partial_backfill(call);
}

exit_code handle_backfill(const invocation& call) {
  if (call.given.has("list"))
    return list_backfills(call);
  for (const auto* action : {"show", "stop", "resume"})
    if (call.given.has(action))
      return act_on_backfill(call, action);
  if (call.given.has("keep") && !call.given.has("step"))
    return report_usage(call, "--keep requires --step");
  return call.given.has("step") || call.given.has("only") ? backfill_part_of_range(call)
                                                          : backfill_range(call);
}

} // namespace

command backfill_command() {
  return {
    .name = "backfill",
    .summary = "run a workflow for past days or times of its schedule",
    .arguments = {"ID", 1, 1},
    .flags = backfill_flags(),
    .help
    = "  Starts one run for each time that has none, with RUN_TS and RUN_DATE of that time. The\n"
      "  server stores the backfill, and gives scheduled and manual runs priority. The command\n"
      "  is idempotent: with the same params and name, it shows progress and repeats no run.\n"
      "\n"
      "  After a fix, --step recomputes a step and its downstream steps with the active version,\n"
      "  and keeps the other results of each date. With --only, dates get a new run if they\n"
      "  have one of these states, and then the workflows downstream follow. Both continue on\n"
      "  the server as a bulk action, which 'tutti bulk' shows and cancels.\n",
    .examples = "  tutti backfill orders --from 2026-01-01 --to 2026-03-31\n"
                "  tutti backfill orders --from 2026-01-01 --to 2026-03-31 -p region=eu --wait\n"
                "  tutti backfill orders --from 2026-01-01 --to 2026-03-31 --step enrich --wait\n"
                "  tutti backfill orders --from 2026-01-01 --to 2026-03-31 --only failed,stale\n"
                "  tutti backfill orders --list\n"
                "  tutti backfill orders --stop 3\n",
    .run = handle_backfill,
  };
}

} // namespace tutti::ctl
