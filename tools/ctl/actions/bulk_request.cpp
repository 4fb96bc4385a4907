#include "tools/ctl/actions/bulk_request.hpp"

#include "config/options/values.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/bulk_actions.hpp"
#include "tools/ctl/api/plans.hpp"
#include "tools/ctl/output/bulk_pages.hpp"

#include <algorithm>
#include <limits>
#include <utility>

// Plans, creates and follows the bulk actions of `tutti bulk`. Runs are either named, and `latest`
// is then resolved to a number first, or selected by filters. A filter can match far more than its
// author expects, so it only prints the plan unless `--yes` or `--plan` is present, and an empty
// flag value is an error. The printed plan says how to apply exactly what was shown. The action
// runs on the server, so an interrupt only stops the waiting.
namespace tutti::ctl {

namespace {

/// How long a new action is awaited without `--wait`, so that a small one shows its results.
constexpr std::chrono::milliseconds bulk_moment{3000};

/// Reads `ID/RUN`, `ID/RUN.ATTEMPT` or `ID/RUN/ATTEMPT`. A number of 0 is the latest.
result<boost::json::object> read_bulk_run_name(const std::string& word) {
  const auto named = read_address({word});
  if (!named || word.find('/') == std::string::npos)
    return bad_request("invalid run '" + word + "'; expected ID/RUN or ID/RUN.ATTEMPT");
  const auto run = named->step_id.empty()
                     ? result<std::int64_t>{named->run_id}
                     : config::read_integer(named->step_id,
                                            {1, std::numeric_limits<std::int64_t>::max()});
  if (!run || (named->run_id != 0 && !named->step_id.empty()))
    return bad_request("invalid run '" + word + "'; a bulk action takes no step");
  return boost::json::object{{"workflow_id", named->workflow_id},
                             {"workflow_instance_id", named->instance_id},
                             {"workflow_run_id", *run}};
}

status resolve_latest_runs(const server_link& link, boost::json::array& runs) {
  for (auto& run : runs) {
    const auto segment = [&](std::string_view name) {
      return number_of(run, name) == 0 ? "latest" : text_of(run, name);
    };
    if (number_of(run, "workflow_instance_id") != 0 && number_of(run, "workflow_run_id") != 0)
      continue;
    const auto found = TUTTI_TRY(link.get(workflow_path(text_of(run, "workflow_id")) + "/instances/"
                                          + segment("workflow_instance_id") + "/runs/"
                                          + segment("workflow_run_id") + "/summary"));
    run = bulk_run_entry(found);
  }
  return unit{};
}

bool has_bulk_filters(const invocation& call) {
  return call.given.has("all") || call.given.has("workflow") || !with_filters(call, {}).empty();
}

status check_bulk_usage(const invocation& call) {
  // An unset shell variable must not widen an action or drop its precondition.
  for (const std::string_view name : {"workflow", "project", "owner", "tag", "match", "id-prefix",
                                      "production", "since", "until", "version", "plan"})
    if (const auto values = call.given.all(name);
        values.size() > 1 || std::ranges::count(values, ""))
      return bad_request("--" + std::string{name} + " needs exactly one value");
  if (call.given.words.empty() != has_bulk_filters(call))
    return bad_request("specify either runs, or filters such as --workflow, --tag or --all");
  if (call.given.has("dry-run") && (call.given.has("yes") || call.given.has("wait")))
    return bad_request("--dry-run cannot be combined with --yes or --wait");
  return unit{};
}

/// How to change the command so that it applies the plan. Usually that is `--plan ID`. A stop or
/// kill by filter is not *stable*: its plan changes whenever a run finishes. The advice then names
/// the runs instead of the filters, or is `--yes` if the plan does not list them all.
std::string bulk_plan_advice(const invocation& call, const json_value& plan) {
  const auto action = text_of(plan, "action");
  const auto option = " --plan " + one_line(text_of(plan, "plan_id"));
  const auto is_stable = !has_bulk_filters(call) || (action != "STOP" && action != "KILL");
  const auto is_run = [](const json_value& item) {
    return number_of(item, "workflow_instance_id") != 0;
  };
  if (is_stable || !member(plan, "unplanned_count").is_null()
      || !std::ranges::all_of(elements_of(plan, "items"), is_run))
    return (call.given.has("dry-run") ? "replace --dry-run with" : "add")
           + (is_stable ? option : " --yes");
  // The filters would select other runs as soon as one of these has finished.
  std::string advice = call.given.has("dry-run") ? "replace --dry-run and the filters with"
                                                 : "replace the filters with";
  for (const auto& item : elements_of(plan, "items"))
    advice += " " + one_line(text_of(item, "workflow_id")) + "/"
              + std::to_string(number_of(item, "workflow_instance_id")) + "."
              + std::to_string(number_of(item, "workflow_run_id"));
  return advice + option;
}

/// Whether a restart has skipped a run that the user has named, and that nothing else restarts.
bool omits_named_run(const invocation& call, const json_value& action) {
  return text_of(action, "action") == "RESTART" && !call.given.words.empty()
         && std::ranges::any_of(elements_of(action, "items"), [](const json_value& item) {
              const auto reason = text_of(item, "reason");
              return text_of(item, "state") == "skipped" && reason != "already_applied"
                     && reason != "already_restarted" && reason != "restarts_with_parent";
            });
}

exit_code submit_bulk_action(const invocation& call, boost::json::object body) {
  if (call.given.has("version"))
    body["version"] = call.given.text("version");
  if (const auto kept = call.given.all("keep"); !kept.empty())
    body["keep"] = boost::json::array(kept.begin(), kept.end());
  const auto is_preview = call.given.has("dry-run")
                          || (has_bulk_filters(call) && !call.given.has("yes")
                              && !call.given.has("plan"));
  plan_options options{{"dry_run", is_preview ? "true" : "false"}};
  if (call.given.has("plan"))
    options.emplace_back("plan_id", call.given.text("plan"));
  const auto link = call.link();
  auto response = post_bulk_action(link, std::move(body), with_plan_options({}, options));
  if (!response)
    return report(call, response.error());
  if (number_of(*response, "item_count") == 0 && member(*response, "bulk_action_id").is_null()
      && member(*response, "unplanned_count").is_null()) {
    print(call, boost::json::object{{"item_count", 0}, {"items", boost::json::array{}}},
          "No run matches.\n");
    return exit_code::ok;
  }
  if (!is_preview)
    return print_bulk_action(call, std::move(*response), true);
  print(call, *response,
        bulk_plan_page(*response, call.how) + "Nothing has changed. To apply this plan, "
          + bulk_plan_advice(call, *response) + "\n");
  return exit_code::ok;
}

} // namespace

exit_code request_bulk_action(const invocation& call, std::string_view action) {
  if (const auto usage = check_bulk_usage(call); !usage)
    return report_usage(call, usage.error().message);
  const auto& words = call.given.words;
  if (action == "pause" || action == "resume")
    return submit_bulk_action(
      call, {{"action", action}, {"workflows", boost::json::array(words.begin(), words.end())}});
  if (words.empty()) {
    auto filter = bulk_filter(call);
    // Without `--since` or `--until`, an action on finished runs covers the last 24 hours.
    if (action != "stop" && action != "kill" && !filter.contains("until"))
      filter.emplace("since", "24h");
    return submit_bulk_action(call, {{"action", action}, {"filter", std::move(filter)}});
  }
  boost::json::array runs;
  for (const auto& word : words) {
    auto run = read_bulk_run_name(word);
    if (!run)
      return report_usage(call, run.error().message);
    runs.emplace_back(std::move(*run));
  }
  if (const auto resolved = resolve_latest_runs(call.link(), runs); !resolved)
    return report(call, resolved.error(), "tutti workflow list");
  return submit_bulk_action(call, {{"action", action}, {"runs", std::move(runs)}});
}

result<json_value> follow_bulk_action(const invocation& call, json_value action,
                                      std::optional<std::chrono::milliseconds> timeout) {
  const auto id = one_line(text_of(action, "bulk_action_id"));
  const auto previous = call.around.interrupts.add([to = &call.err(), id] {
    *to << "\ntutti: bulk action " << id << " continues; to cancel it: tutti bulk cancel " << id
        << "\n";
  });
  auto current = await_bulk_action(call.link(), std::move(action), timeout);
  call.around.interrupts.set(previous);
  return current;
}

exit_code print_bulk_action(const invocation& call, json_value action, bool is_new) {
  const auto id = one_line(text_of(action, "bulk_action_id"));
  const auto waits = call.given.has("wait");
  const auto timeout = is_new ? bulk_moment : std::chrono::milliseconds{0};
  const auto current = follow_bulk_action(call, std::move(action),
                                          waits ? std::nullopt : std::optional{timeout});
  if (!current)
    return report(call, current.error(), "tutti bulk show " + id);
  print(call, *current, bulk_action_page(*current, call.how));
  const auto& counts = member(*current, "counts");
  const auto is_incomplete = number_of(counts, "failed") + number_of(counts, "cancelled") > 0
                             || (is_new && omits_named_run(call, *current));
  return (is_new || waits) && is_incomplete ? exit_code::run_failed : exit_code::ok;
}

} // namespace tutti::ctl
