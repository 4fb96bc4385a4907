#include "tools/ctl/actions/rerun.hpp"

#include "tools/ctl/actions/bulk_request.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/stale_runs.hpp"
#include "tools/ctl/api/bulk_actions.hpp"
#include "tools/ctl/api/plans.hpp"
#include "tools/ctl/output/bulk_pages.hpp"

#include <algorithm>

namespace tutti::ctl {

namespace {

result<json_value> post_rerun(const invocation& call, const std::string& focus, bool is_dry_run) {
  boost::json::array states{"missing", "stale"};
  if (call.given.has("failed"))
    states.emplace_back("failed");
  boost::json::object body{{"action", "rerun"},
                           {"focus", focus},
                           {"states", std::move(states)},
                           {"history", call.given.has("history")}};
  for (const std::string_view name : {"from", "to"})
    if (call.given.has(name))
      body[name] = call.given.text(name);
  plan_options options{{"dry_run", is_dry_run ? "true" : "false"}};
  if (call.given.has("plan"))
    options.emplace_back("plan_id", call.given.text("plan"));
  const auto link = call.link();
  const auto query = with_plan_options(link, {}, options);
  return query ? post_bulk_action(link, std::move(body), *query) : query.error();
}

std::string rerun_plan_page(const invocation& call, const json_value& plan) {
  table keys{.head = {"WORKFLOW", "KEY", "STATE", "LAST RUN", "CAUSE"}, .rows = {}};
  for (const auto& item : elements_of(plan, "items")) {
    const auto id = one_line(text_of(item, "workflow_id"));
    const auto& listed = elements_of(item, "keys");
    for (const auto& key : listed)
      keys.rows.push_back({id, key_label(key),
                           text_of(key, "running") == "true" ? "running" : text_of(key, "state"),
                           member(key, "run").is_null() ? "" : run_label(member(key, "run")),
                           stale_causes_text(key)});
    if (const auto more = number_of(item, "key_count") - std::ssize(listed); more > 0)
      keys.rows.push_back({id, "and " + std::to_string(more) + " more", "", "", ""});
  }
  auto page = keys.rows.empty() ? one_line(text_of(plan, "summary")) + "\n"
                                : render(keys, call.how) + "\n" + bulk_plan_page(plan, call.how);
  if (const auto failed = number_of(plan, "omitted_failed_count"); failed > 0)
    page += "This leaves out " + counted(failed, "failed key") + "; to include, add --failed.\n";
  return page;
}

bool has_rerun_work(const json_value& plan) {
  return std::ranges::any_of(elements_of(plan, "items"),
                             [](const auto& item) { return text_of(item, "state") != "skipped"; });
}

/// A user who may only view the workflows still gets their stale runs.
exit_code preview_rerun(const invocation& call, const std::string& focus,
                        const std::string& stale_target) {
  auto stale = call.link().get(stale_target);
  if (!stale || !stale->is_object())
    return report(call, stale ? bad_request("the response is no JSON object") : stale.error(),
                  "tutti lineage");
  const auto plan = post_rerun(call, focus, true);
  if (!plan) {
    call.err() << "tutti: cannot plan the rerun: " << one_line(plan.error().message) << "\n";
    print(call, *stale, stale_runs_table(call, elements_of(*stale, "runs")));
    return exit_code::ok;
  }
  auto page = rerun_plan_page(call, *plan);
  if (has_rerun_work(*plan))
    page += "Nothing has changed. To apply this plan, add --yes or --plan "
            + one_line(text_of(*plan, "plan_id")) + "\n";
  stale->as_object()["plan"] = *plan;
  print(call, *stale, page);
  return exit_code::ok;
}

exit_code print_rerun_result(const invocation& call, const json_value& plan,
                             const json_value& action, const std::string& stale_target) {
  boost::json::array started;
  std::int64_t remaining = 0;
  for (const auto& item : elements_of(action, "items")) {
    remaining += number_of(item, "remaining_count");
    for (const auto& instance : elements_of(item, "instance_ids"))
      started.emplace_back(text_of(item, "workflow_id") + "/" + compact(instance));
  }
  const auto stale = call.link().get(stale_target);
  if (!stale)
    return report(call, stale.error());
  const boost::json::object summary{
    {"refreshed", std::max<std::int64_t>(number_of(plan, "key_count") - remaining, 0)},
    {"restarted", std::move(started)},
    {"still_stale", elements_of(*stale, "runs")},
    {"bulk_action", action}};
  print(call, summary, action.is_null() ? "" : bulk_action_page(action, call.how));
  const auto& counts = member(action, "counts");
  return number_of(counts, "failed") + number_of(counts, "cancelled") > 0 ? exit_code::run_failed
                                                                          : exit_code::ok;
}

} // namespace

exit_code request_rerun(const invocation& call, const std::string& focus,
                        const std::string& stale_target) {
  if (!call.given.has("yes") && !call.given.has("plan"))
    return preview_rerun(call, focus, stale_target);
  const auto plan = post_rerun(call, focus, true);
  if (!plan)
    return report(call, plan.error(), "tutti lineage");
  if (!call.json)
    call.out() << rerun_plan_page(call, *plan) << std::flush;
  if (!has_rerun_work(*plan))
    return print_rerun_result(call, *plan, nullptr, stale_target);
  auto action = post_rerun(call, focus, false);
  if (!action)
    return report(call, action.error());
  if (call.given.has("no-wait"))
    return print_bulk_action(call, std::move(*action), false);
  const auto id = one_line(text_of(*action, "bulk_action_id"));
  const auto previous = call.around.interrupts.add([to = &call.err(), id] {
    *to << "\ntutti: bulk action " << id << " continues; to cancel it: tutti bulk cancel " << id
        << "\n";
  });
  const auto finished = await_bulk_action(call.link(), std::move(*action), std::nullopt);
  call.around.interrupts.set(previous);
  return finished ? print_rerun_result(call, *plan, *finished, stale_target)
                  : report(call, finished.error(), "tutti bulk show " + id);
}

} // namespace tutti::ctl
