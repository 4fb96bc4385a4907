#include "tools/ctl/actions/workflow_versions.hpp"

#include "config/options/values.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/usages.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/paging.hpp"

// `tutti workflow versions`, `rollback`, `disable`, `enable` and `delete`. A rollback stores
// nothing: it makes an existing version the active one, and a disabled workflow is one without an
// active version. Activation and deletion send the version that the command has just read as a
// precondition, so they fail instead of undoing a concurrent push.
namespace tutti::ctl {

namespace {

list_row workflow_version_row(const json_value& version) {
  const auto& metadata = member(version, "metadata");
  return {text_of(metadata, "workflow_version_id"),
          member(version, "is_active") == true ? "yes" : "", time_cell(metadata, "create_time"),
          text_of(metadata, "version_author")};
}

result<json_value> get_workflow_overview(const invocation& call) {
  return call.link().get(workflow_path(call.given.words.front()) + "/overview");
}

/// Fails if the active version is no longer `expected`.
result<json_value> send_activation(const server_link& link, const std::string& id,
                                   const std::string& version, std::int64_t expected) {
  return link.send("PUT", workflow_path(id) + "/versions/" + client::percent_encode(version)
                            + "/actions/activate?expected_version=" + std::to_string(expected));
}

/// Fails if the active version has changed since `overview`.
exit_code activate_workflow_version(const invocation& call, const json_value& overview,
                                    const std::string& version) {
  const auto& id = call.given.words.front();
  const auto response = send_activation(call.link(), id, version,
                                        number_of(overview, "active_version_id"));
  return show(
    call, response,
    [&](const json_value& done) {
      // The response has no version if that version was active already.
      const auto was_active = number_of(done, "workflow_version_id") == 0;
      return (call.command_name.ends_with("enable") ? "Enabled " + id + ". " : "") + "New runs of "
             + id + " use version "
             + (was_active ? text_of(overview, "active_version_id")
                           : text_of(done, "workflow_version_id"))
             + " of " + text_of(overview, "latest_version_id") + ".\n"
             + environment_triggers_note(call)
             + (member(overview, "paused") == true
                  ? "The workflow is paused.\nNext: tutti workflow resume " + id + "\n"
                  : "");
    },
    "tutti workflow versions " + id);
}

/// @pre The workflow is disabled.
result<std::string> get_version_to_enable(const server_link& link, const std::string& id) {
  const auto why = TUTTI_TRY(link.get(workflow_path(id) + "/why"));
  if (const auto version = number_of(why, "version_to_enable"); version != 0)
    return std::to_string(version);
  return error{ec::conflict, "the server does not report which version of " + id
                               + " was active last; name one with: tutti workflow enable " + id
                               + " VERSION"};
}

/// Turns triggers back on that properties have disabled. In an environment it does nothing, since
/// the environment's own setting `triggers` controls these properties.
status clear_trigger_switches(const invocation& call, const json_value& overview) {
  boost::json::object cleared;
  for (const auto* name : {"time_trigger_disabled", "signal_trigger_disabled"})
    if (member(member(overview, "properties_snapshot"), name) == true)
      cleared[name] = false;
  if (!cleared.empty() && call.environment.empty())
    TUTTI_TRY(call.link().send("POST", workflow_path(call.given.words.front()) + "/properties",
                               boost::json::serialize(cleared), "application/json"));
  return unit{};
}

/// Removes each of the `causes` for which the server lists a workflow as off. The pause goes last,
/// so that its queued runs start only if all else has worked.
status turn_on_workflow(const server_link& link, const std::string& id,
                        const std::vector<std::string>& causes) {
  const auto has = [&](std::string_view cause) { return std::ranges::count(causes, cause) > 0; };
  if (has("schedule_disabled") || has("signals_disabled"))
    TUTTI_TRY(link.send("POST", workflow_path(id) + "/properties",
                        R"({"time_trigger_disabled": false, "signal_trigger_disabled": false})",
                        "application/json"));
  if (has("disabled")) {
    const auto version = TUTTI_TRY(get_version_to_enable(link, id));
    TUTTI_TRY(send_activation(link, id, version, 0));
  }
  if (has("paused"))
    TUTTI_TRY(link.send("PUT", workflow_path(id) + "/actions/resume"));
  return unit{};
}

/// Turns on the workflows that match the filters, whichever way they are off.
exit_code enable_matching_workflows(const invocation& call) {
  if (const auto ok = check_workflow_selection(call); !ok)
    return report_usage(call, ok.error().message);
  const auto link = call.link();
  const auto is_dry_run = call.given.has("dry-run");
  boost::json::array changed;
  boost::json::array unchanged;
  boost::json::array failed;
  std::string page;
  const auto visit = [&](const json_value& workflow) -> status {
    const auto& off = member(workflow, "off");
    if (off.is_null())
      return unit{};
    const auto id = text_of(workflow, "workflow_id");
    const auto causes = strings_of(off, "causes");
    page += one_line(shown_workflow_id(workflow));
    if (member(off, "command").is_null()) {
      unchanged.emplace_back(id);
      page += " stays off: " + message_of(off);
    } else if (const auto ok = is_dry_run ? status{unit{}} : turn_on_workflow(link, id, causes)) {
      changed.emplace_back(id);
    } else {
      failed.push_back(boost::json::object{{"workflow_id", id}, {"message", ok.error().message}});
      page += " failed: " + one_line(ok.error().message);
    }
    page += "\n";
    return unit{};
  };
  const std::string list = call.given.has("status") ? "/api/v3/workflows?runs=0"
                                                    : "/api/v3/workflows?runs=0&status=off";
  if (const auto ok = for_each_element(link, with_filters(call, list), visit); !ok)
    return report(call, ok.error(), "tutti workflow list --status off");
  page += (is_dry_run ? "Would turn on " : "Turned on ") + counted(std::ssize(changed), "workflow");
  print(call,
        boost::json::object{{"dry_run", is_dry_run},
                            {"changed", changed},
                            {"unchanged", unchanged},
                            {"failed", failed}},
        page + ".\n");
  if (!failed.empty())
    return report(call,
                  {ec::conflict, counted(std::ssize(failed), "workflow") + " did not change"});
  return exit_code::ok;
}

} // namespace

exit_code list_workflow_versions(const invocation& call) {
  const auto count
    = config::read_integer(call.given.has("number") ? call.given.text("number") : "50", {1, 200});
  if (!count)
    return report_usage(call, "-n: " + count.error().message);
  const auto target = workflow_path(call.given.words.front()) + "/versions/pagination";
  return show(
    call, get_list(call.link(), target, *count, call.given.text("after")),
    [&](const json_value& page) {
      return list_text(
               elements_of(page, "elements"),
               {{"VERSION", "ACTIVE", "CREATED", "AUTHOR"}, workflow_version_row, "No versions."},
               call.how)
             + list_footer(page);
    },
    "tutti workflow list");
}

exit_code roll_back_workflow(const invocation& call) {
  const auto& words = call.given.words;
  if (words.size() > 1 && call.given.has("to"))
    return report_usage(call, "specify either VERSION or --to");
  const auto overview = get_workflow_overview(call);
  if (!overview)
    return report(call, overview.error());
  const auto active = number_of(*overview, "active_version_id");
  if (active == 0)
    return report(call,
                  {ec::conflict, words.front() + " is disabled, and a rollback would enable it"},
                  "tutti workflow enable " + words.front() + " VERSION");
  if (words.size() > 1 || call.given.has("to"))
    return activate_workflow_version(call, *overview,
                                     words.size() > 1 ? words[1] : call.given.text("to"));
  if (active == 1)
    return report(call, {ec::conflict, words.front() + " has no version before the active one"},
                  "tutti workflow versions " + words.front());
  return activate_workflow_version(call, *overview, std::to_string(active - 1));
}

exit_code disable_workflow(const invocation& call) {
  const auto& id = call.given.words.front();
  return show(
    call, call.link().send("PUT", workflow_path(id) + "/actions/deactivate"),
    [&](const json_value&) {
      return "Disabled " + id + ": its triggers start no runs.\nNext: tutti workflow enable " + id
             + "\n";
    },
    "tutti workflow list");
}

exit_code enable_workflow(const invocation& call) {
  if (is_bulk_pause(call))
    return enable_matching_workflows(call);
  const auto overview = get_workflow_overview(call);
  if (!overview)
    return report(call, overview.error());
  if (const auto cleared = clear_trigger_switches(call, *overview); !cleared)
    return report(call, cleared.error());
  if (call.given.words.size() > 1)
    return activate_workflow_version(call, *overview, call.given.words[1]);
  const auto active = number_of(*overview, "active_version_id");
  const auto version = active == 0 ? get_version_to_enable(call.link(), call.given.words.front())
                                   : std::to_string(active);
  return version ? activate_workflow_version(call, *overview, *version)
                 : report(call, version.error());
}

exit_code delete_workflow(const invocation& call) {
  const auto& id = call.given.words.front();
  const auto overview = get_workflow_overview(call);
  if (!overview)
    return report(call, overview.error());
  for (const auto& count : object_of(*overview, "nonterminal_instances"))
    if (count.value() != 0)
      return report(call,
                    {ec::conflict, "cannot delete " + id + " while it has queued or running runs"},
                    "tutti stop " + id + " --all");
  const auto place = call.environment.empty() ? "" : " in " + call.environment;
  if (!call.given.has("yes")
      && !confirm(call.around,
                  "Permanently delete " + id + place + " with all its versions, runs and logs?"))
    return report(call, bad_request("nothing was deleted"));
  const auto latest = call.link().get(workflow_path(id) + "/versions/latest");
  const auto response = call.link().send("DELETE", workflow_path(id) + "?expected_version="
                                                     + text_of(*overview, "latest_version_id"));
  if (!response)
    return report(call, response.error());
  print(call, *response, "Deleted " + id + ".\n");
  if (latest && !member(*latest, "deployment").is_null())
    call.err()
      << "tutti: warning: the next deployment creates it again, unless its file is removed\n";
  warn_about_remaining_users(call, "workflow", id);
  note_remaining_followers(call, text_of(*overview, "workflow_id"));
  return exit_code::ok;
}

} // namespace tutti::ctl
