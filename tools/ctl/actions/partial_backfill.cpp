#include "tools/ctl/actions/partial_backfill.hpp"

#include "tools/ctl/actions/bulk_request.hpp"
#include "tools/ctl/actions/rerun.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/bulk_actions.hpp"
#include "tools/ctl/api/request_pacer.hpp"
#include "tools/ctl/output/bulk_pages.hpp"
#include "tools/ctl/output/pages.hpp"

#include <algorithm>
#include <sstream>

namespace tutti::ctl {

namespace {

/// The values of a flag that can be repeated, and can have commas.
boost::json::array listed_flag_values(const invocation& call, std::string_view name) {
  boost::json::array values;
  for (const auto& list : call.given.all(name)) {
    // The comma keeps an empty value, which the server rejects.
    std::istringstream parts{list + ","};
    for (std::string value; std::getline(parts, value, ',');)
      values.emplace_back(value);
  }
  return values;
}

boost::json::object partial_backfill_body(const invocation& call) {
  const auto& args = call.given;
  auto states = listed_flag_values(call, "only");
  if (!args.has("step"))
    return {{"action", "rerun"},
            {"focus", "workflow:" + args.words.front()},
            {"from", args.text("from")},
            {"to", args.text("to")},
            {"history", std::ranges::count(states, json_value("missing")) > 0},
            {"states", states}};
  if (states.empty())
    states.emplace_back("succeeded");
  if (args.has("restart-failed"))
    states.emplace_back("failed");
  boost::json::object body{{"action", "restart"},
                           {"backfill",
                            boost::json::object{{"workflow_id", args.words.front()},
                                                {"steps", listed_flag_values(call, "step")},
                                                {"from", args.text("from")},
                                                {"to", args.text("to")},
                                                {"states", states},
                                                {"name", args.text("name")}}}};
  if (args.has("keep"))
    body["keep"] = listed_flag_values(call, "keep");
  return body;
}

/// The run that recomputes the steps for an item, in this backfill or an earlier one; 0 if none.
std::int64_t recomputing_run(const json_value& item) {
  return number_of(item,
                   text_of(item, "reason") == "already_applied" ? "workflow_run_id" : "new_run_id");
}

/// Waits until the runs of a finished backfill of steps have finished too. Returns the names of
/// those that have not succeeded.
result<std::vector<std::string>> await_recomputed_runs(const server_link& link,
                                                       const json_value& action) {
  constexpr std::int64_t long_poll_ms = 20'000;
  std::vector<std::string> unsuccessful;
  for (const auto& item : elements_of(action, "items")) {
    const auto run = recomputing_run(item);
    if (run == 0 && text_of(item, "state") == "skipped")
      unsuccessful.push_back(one_line(run_label(item) + " was skipped: " + message_of(item)));
    if (run == 0)
      continue;
    const auto id = text_of(item, "workflow_id");
    const auto instance = number_of(item, "workflow_instance_id");
    const auto path = instance_path(id, instance) + "/runs/" + std::to_string(run) + "/status";
    request_pacer pacer{std::chrono::milliseconds{200}};
    auto state = text_of(TUTTI_TRY(link.send_again("GET", path, {}, {})), "status");
    while (state == "CREATED" || state == "IN_PROGRESS" || state == "PAUSED") {
      pacer.wait_for_turn();
      const auto now = TUTTI_TRY(link.send_again("GET", with_wait(path, long_poll_ms), {}, {}));
      state = text_of(now, "status");
    }
    if (state != "SUCCEEDED")
      unsuccessful.push_back(one_line(id) + "/" + std::to_string(instance) + " is " + state);
  }
  return unsuccessful;
}

exit_code await_step_backfill(const invocation& call, json_value action) {
  const auto id = one_line(text_of(action, "bulk_action_id"));
  const auto finished = follow_bulk_action(call, std::move(action));
  const auto unsuccessful = finished ? await_recomputed_runs(call.link(), *finished)
                                     : finished.error();
  if (!unsuccessful)
    return report(call, unsuccessful.error(), "tutti bulk show " + id);
  print(call, *finished, bulk_action_page(*finished, call.how));
  for (const auto& run : *unsuccessful)
    call.err() << "tutti: " << run << "\n";
  if (!unsuccessful->empty())
    call.err() << "Next: after a fix, the same command with --restart-failed\n";
  const auto& counts = member(*finished, "counts");
  return number_of(counts, "failed") + number_of(counts, "cancelled") > 0 || !unsuccessful->empty()
           ? exit_code::run_failed
           : exit_code::ok;
}

} // namespace

exit_code request_partial_backfill(const invocation& call) {
  const auto link = call.link();
  const auto is_of_steps = call.given.has("step");
  const auto body = partial_backfill_body(call);
  const auto plan = post_bulk_action(link, body, "?dry_run=true");
  if (!plan)
    return report(call, plan.error());
  const auto has_work = is_of_steps ? number_of(*plan, "item_count") > 0 : has_rerun_work(*plan);
  // With --only, the user has chosen the dates.
  const auto omitted = call.given.has("only") || call.given.has("dry-run")
                         ? 0
                         : number_of(*plan, "omitted_date_count");
  const auto unless_omitted = [&](exit_code code) {
    if (omitted == 0 || code != exit_code::ok)
      return code;
    call.err() << "tutti: the backfill leaves out " << counted(omitted, "date")
               << " of the range. To select only the dates with a successful run, add --only "
                  "succeeded\n";
    return exit_code::run_failed;
  };
  if (call.given.has("dry-run") || !has_work) {
    print(call, *plan,
          is_of_steps ? bulk_plan_page(*plan, call.how) : rerun_plan_page(call, *plan));
    return unless_omitted(exit_code::ok);
  }
  call.err() << bulk_plan_notes(*plan);
  auto action = post_bulk_action(link, body);
  if (!action)
    return report(call, action.error());
  return unless_omitted(is_of_steps && call.given.has("wait")
                          ? await_step_backfill(call, std::move(*action))
                          : print_bulk_action(call, std::move(*action), true));
}

} // namespace tutti::ctl
