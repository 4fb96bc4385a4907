#include "tools/ctl/actions/rerun.hpp"

#include "tools/ctl/actions/bulk_request.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/stale_runs.hpp"
#include "tools/ctl/api/bulk_actions.hpp"
#include "tools/ctl/api/plans.hpp"
#include "tools/ctl/output/bulk_pages.hpp"

#include <algorithm>
#include <sstream>

// `tutti signal partitions --run`: starts new runs for the partitions that are missing, failed or
// stale, and for what depends on them. The server plans and executes this as a bulk action, so it
// continues when the terminal closes. The command always shows the plan first, and applies it only
// with `--yes` or `--plan`. It exits with 1 if an item fails, or if a partition that the user
// selected is still not announced afterwards.
//
// `focus` is where the rerun starts: `signal:NAME` or `workflow:ID`. A *key* is what one run of a
// workflow is for, such as a date and a region.
namespace tutti::ctl {

namespace {

/// The states in `--run`, with `all` expanded. The server checks the names.
boost::json::array rerun_states(const invocation& call) {
  boost::json::array states;
  for (const auto& list : call.given.all("run")) {
    std::istringstream parts{list};
    for (std::string state; std::getline(parts, state, ',');)
      if (state == "all")
        states.insert(states.end(), {"missing", "failed", "stale"});
      else
        states.emplace_back(state);
  }
  return states;
}

/// One range for each `--select FROM[..TO]`, each with the values of all `-p` options.
boost::json::array selected_ranges(const invocation& call) {
  boost::json::object params;
  for (const auto& pair : call.given.all("param")) {
    const auto equals = pair.find('=');
    auto& values = params.emplace(pair.substr(0, equals), boost::json::array{}).first->value();
    values.as_array().emplace_back(pair.substr(equals + 1));
  }
  boost::json::array ranges;
  for (const auto& range : call.given.all("select")) {
    const auto dots = range.find("..");
    ranges.push_back(
      boost::json::object{{"from", range.substr(0, dots)},
                          {"to", dots == std::string::npos ? range : range.substr(dots + 2)},
                          {"params", params}});
  }
  return ranges;
}

/// Plans or creates the bulk action. Without `checks_plan`, `--plan` is not sent, as is needed once
/// that plan has been applied.
result<json_value> post_rerun(const invocation& call, const std::string& focus, bool is_dry_run,
                              bool checks_plan = true) {
  boost::json::object body{{"action", "rerun"}, {"focus", focus}, {"states", rerun_states(call)}};
  if (call.given.has("select"))
    body["partitions"] = selected_ranges(call);
  else
    body["history"] = call.given.has("history");
  for (const std::string_view name : {"from", "to"})
    if (call.given.has(name))
      body[name] = call.given.text(name);
  plan_options options{{"dry_run", is_dry_run ? "true" : "false"}};
  if (checks_plan && call.given.has("plan"))
    options.emplace_back("plan_id", call.given.text("plan"));
  return post_bulk_action(call.link(), std::move(body), with_plan_options({}, options));
}

/// Checks after the rerun that the selected partitions exist. A run can succeed without announcing
/// its partition, so this asks for a new plan, which counts such partitions as omitted.
exit_code check_selected_partitions(const invocation& call, const std::string& focus) {
  const auto plan = post_rerun(call, focus, true, false);
  if (!plan)
    return report(call, plan.error());
  const auto count = number_of(*plan, "omitted_partition_count");
  if (count == 0)
    return exit_code::ok;
  call.err() << "tutti: no run has announced " << counted(count, "selected partition")
             << "; check that the step with announce has run\n";
  return exit_code::run_failed;
}

} // namespace

bool has_rerun_work(const json_value& plan) {
  return std::ranges::any_of(elements_of(plan, "items"),
                             [](const auto& item) { return text_of(item, "state") != "skipped"; });
}

std::string rerun_plan_page(const invocation& call, const json_value& plan) {
  table keys{.head = {"WORKFLOW", "PARTITION", "STATE", "LAST RUN", "CAUSE"}, .rows = {}};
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
  auto page = keys.rows.empty() ? "" : render(keys, call.how) + "\n";
  page += has_rerun_work(plan) ? bulk_plan_page(plan, call.how)
                               : one_line(text_of(plan, "summary")) + "\n";
  if (!has_rerun_work(plan))
    for (const auto& warning : strings_of(plan, "warnings"))
      page += "warning: " + one_line(warning) + "\n";
  if (const auto failed = number_of(plan, "omitted_failed_count"); failed > 0)
    page += "This leaves out " + counted(failed, "failed run")
            + "; to include, add the state failed.\n";
  return page;
}

exit_code request_rerun(const invocation& call, const std::string& focus) {
  const auto plan = post_rerun(call, focus, true);
  if (!plan)
    return report(call, plan.error(), "tutti signal lineage");
  auto page = rerun_plan_page(call, *plan);
  const auto applies = call.given.has("yes") || call.given.has("plan");
  const auto unless_failed = applies && number_of(*plan, "omitted_partition_count") > 0
                               ? exit_code::run_failed
                               : exit_code::ok;
  if (!has_rerun_work(*plan) || !applies) {
    if (has_rerun_work(*plan))
      page += "Nothing has changed. To apply this plan, add --yes or --plan "
              + one_line(text_of(*plan, "plan_id")) + "\n";
    print(call, *plan, page);
    return unless_failed;
  }
  if (!call.json)
    call.out() << page << std::flush;
  auto action = post_rerun(call, focus, false);
  if (!action)
    return report(call, action.error());
  if (call.given.has("no-wait"))
    return print_bulk_action(call, std::move(*action), false);
  const auto id = one_line(text_of(*action, "bulk_action_id"));
  const auto finished = follow_bulk_action(call, std::move(*action));
  if (!finished)
    return report(call, finished.error(), "tutti bulk show " + id);
  print(call, *finished, bulk_action_page(*finished, call.how));
  const auto& counts = member(*finished, "counts");
  if (number_of(counts, "failed") + number_of(counts, "cancelled") > 0
      || unless_failed != exit_code::ok)
    return exit_code::run_failed;
  return call.given.has("select") ? check_selected_partitions(call, focus) : exit_code::ok;
}

} // namespace tutti::ctl
