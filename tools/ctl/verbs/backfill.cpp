#include "tools/ctl/run_param.hpp"
#include "tools/ctl/text.hpp"
#include "tools/ctl/verbs/iterations.hpp"

#include <chrono>
#include <thread>

namespace tutti::ctl {

namespace {

std::int64_t backfill_count(const json_value& answer, std::string_view state) {
  return number_of(member(answer, "counts"), state);
}

std::string backfill_counts_line(const json_value& answer) {
  std::string out;
  for (const auto& x : object_of(answer, "counts"))
    if (backfill_count(answer, x.key()) > 0)
      out.append(out.empty() ? "" : ", ").append(compact(x.value())).append(" ").append(x.key());
  return out.empty() ? "the schedule does not fire then; --daily takes each day\n" : out + "\n";
}

/// Neighbouring times in the same state share a line.
std::string backfill_page(const json_value& answer, const look& how) {
  table rows{.head = {"FROM", "TO", "RUNS", "STATE", "FIRST INSTANCE"}, .rows = {}};
  std::int64_t count = 0;
  for (const auto& x : elements_of(answer, "runs")) {
    if (rows.rows.empty() || rows.rows.back()[3] != text_of(x, "state")) {
      rows.rows.push_back(
        {text_of(x, "time"), "", "", text_of(x, "state"), text_of(x, "workflow_instance_id")});
      count = 0;
    }
    rows.rows.back()[1] = text_of(x, "time");
    rows.rows.back()[2] = std::to_string(++count);
  }
  auto out = text_of(answer, "workflow_id") + ": " + counted(number_of(answer, "total"), "run")
             + " by " + text_of(answer, "by") + " in " + text_of(answer, "timezone") + ", "
             + text_of(answer, "started") + " started now\n"
             + (rows.rows.empty() ? "" : render(rows, how)) + backfill_counts_line(answer);
  if (backfill_count(answer, "failed") > 0)
    out += "Next: the same command with --restart-failed\n";
  return out;
}

result<boost::json::object> backfill_body(const invocation& call) {
  const auto& given = call.given;
  if (!given.has("from") || !given.has("to"))
    return error{ec::bad_request,
                 "--from and --to are needed, such as --from 2026-01-01 --to 2026-01-31"};
  if (given.has("dry-run") && given.has("restart-failed"))
    return error{ec::bad_request, "--dry-run starts nothing, so it excludes --restart-failed"};
  boost::json::object body{{"daily", given.has("daily")}, {"dry_run", given.has("dry-run")}};
  for (const auto* name : {"from", "to", "timezone", "name"})
    if (given.has(name))
      body[name] = given.text(name);
  if (given.has("param")) {
    const auto workflow = stored_workflow(call.link(), given.words.front(), "default");
    auto values = read_params(given.all("param"), object_of(workflow, "params"));
    if (!values)
      return values.error();
    for (const auto& x : param_hints(workflow, *values))
      call.err() << printable(given.words.front() + ": hint: " + x) << "\n";
    body["run_params"] = std::move(*values);
  }
  return body;
}

/// They go on with the version in force, since that is where a mend would be.
status restart_failed_runs(const server_link& link, const json_value& answer) {
  for (const auto& x : elements_of(answer, "runs")) {
    if (text_of(x, "state") != "failed")
      continue;
    const auto restarted = link.send(
      "POST",
      instance_path(text_of(answer, "workflow_id"), number_of(x, "workflow_instance_id"))
        + "/actions/restart",
      R"({"restart_policy":"RESTART_FROM_INCOMPLETE","version":"default"})", "application/json");
    if (!restarted)
      return restarted.error();
  }
  return unit{};
}

exit_code backfill_verb(const invocation& call) {
  auto body = backfill_body(call);
  if (!body)
    return report_usage(call.err(), "backfill", body.error().message);
  const auto link = call.link();
  const auto ask = [&] {
    return link.send_again("POST", workflow_path(call.given.words.front()) + "/actions/backfill",
                           compact(*body), "application/json");
  };
  auto answer = ask();
  if (!answer)
    return report(call, answer.error());
  auto started = number_of(*answer, "started");
  if (call.given.has("restart-failed")) {
    if (auto restarted = restart_failed_runs(link, *answer); !restarted)
      return report(call, restarted.error());
    started += backfill_count(*answer, "failed");
  }
  (*body)["dry_run"] = true;
  if (started > 0)
    answer = ask();
  const auto waits = call.given.has("wait");
  for (std::string said;
       waits && answer
       && backfill_count(*answer, "running") + backfill_count(*answer, "queued") > 0;
       answer = ask()) {
    if (const auto line = backfill_counts_line(*answer); std::exchange(said, line) != line)
      call.err() << line;
    std::this_thread::sleep_for(std::chrono::milliseconds{250 + number_of(*answer, "total")});
  }
  if (!answer)
    return report(call, answer.error());
  if (answer->is_object())
    answer->as_object()["started"] = started;
  print(call, *answer, backfill_page(*answer, call.how));
  return waits && backfill_count(*answer, "failed") > 0 ? exit_code::run_failed : exit_code::ok;
}

} // namespace

verb backfill_entry() {
  return {
    "backfill",
    "ID",
    1,
    1,
    {{"from", 0, "TIME", "the first day, 2026-01-01, or time, 2026-01-01T06:00"},
     {"to", 0, "TIME", "the last day or time; it is included"},
     {"timezone", 0, "ZONE", "of both; else that of the schedule, else UTC"},
     {"daily", 0, "", "one run a day, whatever the schedule says"},
     {"param", 'p', "NAME=VALUE", "a param for all runs; may be repeated"},
     {"name", 0, "TEXT", "a backfill of its own, to run times again that are done"},
     {"dry-run", 0, "", "only show what is done, running and missing"},
     {"restart-failed", 0, "", "also restart failed and stopped runs, with the active version"},
     {"wait", 'w', "", "wait until all runs have ended"}},
    "run a workflow for past days or times of its schedule",
    "  Starts one run for each time that has none, with RUN_TS and RUN_DATE of that time. The run\n"
    "  strategy says how many go at once. The same command again shows how far it is and starts\n"
    "  nothing twice; with other params or another name it is another backfill.\n",
    "  tutti backfill orders --from 2026-01-01 --to 2026-03-31\n"
    "  tutti backfill orders --from 2026-01-01 --to 2026-03-31 -p region=eu --wait\n",
    backfill_verb};
}

} // namespace tutti::ctl
