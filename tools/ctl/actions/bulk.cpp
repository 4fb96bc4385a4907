#include "tools/ctl/actions/bulk.hpp"

#include "runtime/model/environments/names.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/bulk_actions.hpp"
#include "tools/ctl/api/paging.hpp"

#include <algorithm>
#include <utility>

// The filter flags that select workflows (`--project`, `--tag` and so on), and the commands' forms
// that act on many workflows or runs. One function translates the flags, for the query of a list
// and for the filter of a bulk action, so both select the same. Pausing by filter is a bulk action,
// which continues on the server if the command is interrupted. If the server rejects that, the
// paged route is used instead. Acting on all workflows needs an explicit
// `--all`.
namespace tutti::ctl {

namespace {

std::string bulk_pause_page(const json_value& sum, bool paused, bool dry_run) {
  std::string page;
  for (const auto& id : elements_of(sum, "changed"))
    page += (id.is_string() ? one_line(id.get_string()) : compact(id)) + "\n";
  for (const auto& x : elements_of(sum, "failed"))
    page += one_line(text_of(x, "workflow_id") + " failed: " + message_of(x)) + "\n";
  page += dry_run ? (paused ? "Would pause " : "Would resume ") : (paused ? "Paused " : "Resumed ");
  page += counted(std::ssize(elements_of(sum, "changed")), "workflow");
  if (const auto same = elements_of(sum, "unchanged").size(); same > 0)
    page += "; " + std::to_string(same) + (paused ? " already paused" : " not paused");
  return page + ".\n";
}

/// Pauses or resumes through the paged route, without a bulk action, and adds up the pages.
result<json_value> pause_by_filter(const invocation& call, const std::string& action,
                                   bool dry_run) {
  const auto target = with_filters(call, "/api/v3/workflows/actions/" + action
                                           + "?all=true&dry_run=" + (dry_run ? "true" : "false"));
  auto sum = TUTTI_TRY(sum_pages(call.link(), target, "PUT"));
  sum.as_object().erase("page_info");
  return sum;
}

/// Pauses or resumes through a bulk action. Returns its result in the form of `pause_by_filter`.
result<json_value> pause_by_sweep(const invocation& call, const std::string& action) {
  const auto link = call.link();
  auto created = post_bulk_action(link, {{"action", action}, {"filter", bulk_filter(call)}});
  // The paged route changes the permitted workflows, and lists the others.
  if (!created && exit_code_of_error(created.error().code) == exit_code::refused)
    return pause_by_filter(call, action, false);
  const auto stored
    = TUTTI_TRY(created ? await_bulk_action(link, std::move(*created), std::chrono::minutes{10})
                        : created.error());
  const auto unfinished = "not applied yet; see 'tutti bulk show "
                          + text_of(stored, "bulk_action_id") + "'";
  boost::json::array changed;
  boost::json::array unchanged;
  boost::json::array failed;
  for (const auto& item : elements_of(stored, "items")) {
    const auto message = text_of(item, "message");
    const auto state = text_of(item, "state");
    const auto& id = member(item, "workflow_id");
    if (state == "done" || state == "skipped")
      (state == "done" ? changed : unchanged).push_back(id);
    else
      failed.emplace_back(boost::json::object{{"workflow_id", id},
                                              {"message", message.empty() ? unfinished : message}});
  }
  return json_value{
    {"dry_run", false}, {"changed", changed}, {"unchanged", unchanged}, {"failed", failed}};
}

/// A resume leaves disabled workflows off. Says so if one of the first that match is.
std::string disabled_workflows_note(const invocation& call) {
  const auto page = call.json || call.given.has("status")
                      ? result<json_value>{json_value{}}
                      : call.link().get(with_filters(call, "/api/v3/workflows?runs=0&status=off"));
  const auto needs_enabling = [](const json_value& workflow) {
    return text_of(member(workflow, "off"), "command").starts_with("tutti workflow enable ");
  };
  return page && std::ranges::any_of(elements_of(*page, "elements"), needs_enabling)
           ? "Disabled workflows stay off. 'tutti workflow enable' takes the same filters.\n"
           : "";
}

/// The filter flags of the call, under the names and with the values that the API has for them.
std::vector<std::pair<std::string_view, std::string>> filter_flag_values(const invocation& call) {
  std::vector<std::pair<std::string_view, std::string>> values;
  for (const std::string_view name : {"owner", "tag", "match", "id-prefix", "production", "status",
                                      "since", "until", "by", "hops", "event"})
    for (const auto& value : call.given.all(name))
      values.emplace_back(name == "match" ? "q" : name == "id-prefix" ? "id_prefix" : name, value);
  // An environment owns its workflows as `project:PROJECT@NAME`.
  const auto& environment = call.environment;
  const auto suffix = environment.empty() || model::is_production_alias(environment)
                        ? ""
                        : "@" + environment.substr(environment.find('@') + 1);
  for (const auto& project : call.given.all("project"))
    values.emplace_back("owner", ("project:" + project).append(suffix));
  constexpr std::string_view disabled = "disabled";
  for (auto& [name, value] : values)
    if (const auto at = value.find(disabled); name == "status" && at != std::string::npos)
      value.replace(at, disabled.size(), "inactive");
  return values;
}

} // namespace

std::vector<flag> with_filter_flags(std::vector<flag> flags) {
  flags.push_back({"project", 0, "NAME", "only workflows of this project"});
  flags.push_back({"owner", 0, "NAME", "only workflows of this owner"});
  flags.push_back({"tag", 0, "TAG", "only workflows with this tag"});
  flags.push_back({"match", 0, "TEXT", "only workflows whose id or name contains TEXT"});
  flags.push_back({"id-prefix", 0, "TEXT", "only workflows whose id starts with TEXT"});
  flags.push_back({"production", 0, "", "exclude the workflows of all environments"});
  return flags;
}

std::vector<flag> bulk_pause_flags() {
  return with_filter_flags({{"all", 'a', "", "all workflows"},
                            {"dry-run", 0, "", "list the workflows and change nothing"},
                            {"status", 0, "LIST", "only workflows that are failed, running, ..."}});
}

std::string with_filters(const invocation& call, std::string target) {
  for (const auto& [name, value] : filter_flag_values(call))
    target.append(target.find('?') == std::string::npos ? "?" : "&")
      .append(name)
      .append("=")
      .append(client::percent_encode(value));
  return target;
}

boost::json::object bulk_filter(const invocation& call) {
  boost::json::object filter{{"all", true}};
  if (call.given.has("workflow"))
    filter["workflow"] = call.given.text("workflow");
  for (const auto& [name, value] : filter_flag_values(call))
    filter.emplace(name, boost::json::array{}).first->value().as_array().emplace_back(value);
  return filter;
}

bool is_bulk_pause(const invocation& call) {
  return call.given.words.empty() || std::ranges::any_of(bulk_pause_flags(), [&](const flag& x) {
           return call.given.has(x.name);
         });
}

status check_workflow_selection(const invocation& call) {
  if (!call.given.words.empty())
    return bad_request("specify either an ID or filters, not both");
  if (!call.given.has("all") && with_filters(call, {}).empty())
    return bad_request("specify an ID, or select workflows with --project, --owner, --tag, "
                       "--match, --status or --all");
  return unit{};
}

exit_code pause_matching(const invocation& call, bool paused) {
  const std::string action = paused ? "pause" : "resume";
  if (const auto ok = check_workflow_selection(call); !ok)
    return report_usage(call, ok.error().message);
  const auto dry_run = call.given.has("dry-run");
  const auto found = dry_run ? pause_by_filter(call, action, true) : pause_by_sweep(call, action);
  if (!found)
    return report(call, found.error(), "tutti workflow list --status paused");
  const auto& sum = *found;
  print(call, sum,
        bulk_pause_page(sum, paused, dry_run) + (paused ? "" : disabled_workflows_note(call)));
  if (const auto failed = std::ssize(elements_of(sum, "failed")); failed > 0)
    return report(call, {ec::conflict, counted(failed, "workflow") + " did not change; try again"});
  return exit_code::ok;
}

exit_code pause_workflow(const invocation& call, bool paused) {
  const auto& id = call.given.words.front();
  auto answer
    = call.link().send("PUT", workflow_path(id) + (paused ? "/actions/pause" : "/actions/resume")
                                + (call.given.has("discard-queued") ? "?discard_queued=true" : ""));
  if (!answer)
    return report(call, answer.error(), "tutti workflow list");
  print(call, *answer, message_of(*answer) + "\n");
  return exit_code::ok;
}

exit_code act_on_all_runs(const invocation& call, std::string_view action) {
  const auto& id = call.given.words.front();
  if (call.given.words.size() > 1 || id.find('/') != std::string::npos)
    return report_usage(call, "this applies to all runs; specify only the workflow ID");
  const auto link = call.link();
  // The actions themselves also succeed for a workflow that does not exist.
  auto answer = link.get(workflow_path(id) + "/overview");
  if (answer)
    answer = send_action(call, "PUT", workflow_path(id) + "/actions/" + std::string{action});
  if (!answer)
    return report(call, answer.error(), "tutti workflow list");
  if (is_plan(*answer))
    return print_action_plan(call, *answer);
  const auto& event = member(*answer, "timeline_event");
  print(call, *answer, one_line(text_of(event.is_null() ? *answer : event, "message")) + "\n");
  return exit_code::ok;
}

void mention_other_runs(const invocation& call, const std::string& workflow_id,
                        std::int64_t instance_id) {
  const auto others = call.link().get("/api/v3/runs?status=running,queued&first=2&workflow="
                                      + client::percent_encode(workflow_id));
  const auto is_other = [&](const json_value& x) {
    return number_of(x, "workflow_instance_id") != instance_id;
  };
  if (others && std::ranges::any_of(elements_of(*others, "elements"), is_other))
    call.err() << "tutti: other runs of " << workflow_id
               << " continue; to stop them all: tutti stop " << workflow_id << " --all"
               << (call.given.has("env") ? " --env " + call.environment : "") << "\n";
}

} // namespace tutti::ctl
