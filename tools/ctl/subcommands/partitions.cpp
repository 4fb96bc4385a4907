#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/rerun.hpp"
#include "tools/ctl/actions/stale_runs.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <algorithm>

// `tutti signal partitions`. Its options select one of four operations: list the partitions of a
// signal with their states, withdraw one partition, start new runs (`--run`, in actions/rerun.cpp),
// or list and restart stale runs (`workflow:ID` and `--rerun`, in actions/stale_runs.cpp). An
// option that does not apply to the selected operation is rejected, because ignoring a filter would
// rerun more than the user meant.
namespace tutti::ctl {

namespace {

/// `1 of 2 present: eu failed`
std::string partition_parts_text(const json_value& parts) {
  constexpr std::size_t named_max = 3;
  const auto& items = elements_of(parts, "items");
  if (items.empty())
    return {};
  auto line = text_of(parts, "present") + " of " + text_of(parts, "total") + " present: ";
  for (std::size_t i = 0; i < std::min(items.size(), named_max); ++i) {
    std::string label;
    for (const auto& param : object_of(items[i], "params"))
      label += (label.empty() ? "" : "/") + text_of(member(items[i], "params"), param.key());
    line += (i == 0 ? "" : ", ") + label + " " + text_of(items[i], "state");
  }
  return one_line(line + (items.size() > named_max ? ", ..." : ""));
}

/// Describes the worst data check of a partition, which the server lists first. Empty if all
/// passed.
std::string partition_check_text(const json_value& partition) {
  const auto& checks = elements_of(partition, "checks");
  if (checks.empty() || text_of(checks.front(), "status") == "passed")
    return {};
  const auto& worst = checks.front();
  auto message = text_of(worst, "message");
  // The message of the step repeats the status.
  if (constexpr std::string_view repeated = "the check failed: "; message.starts_with(repeated))
    message.erase(0, repeated.size());
  return one_line("check " + text_of(worst, "name") + " " + text_of(worst, "status")
                  + (message.empty() ? "" : ": " + message));
}

std::string shown_partition_state(const json_value& partition) {
  auto state = text_of(partition, "state");
  const auto& checks = elements_of(partition, "checks");
  if (member(partition, "withdrawn") == true)
    return "withdrawn";
  if (state != "present")
    return member(partition, "failed_run").is_null() ? state : "failed";
  return !checks.empty() && text_of(checks.front(), "status") == "failed" ? "check_failed" : state;
}

list_row partition_row(const json_value& partition) {
  const auto label_of = [&](const char* name, const std::string& prefix) {
    const auto& run = member(partition, name);
    return run.is_null() ? "" : prefix + run_label(run);
  };
  std::string details;
  for (const auto& part :
       {partition_parts_text(member(partition, "parts")), label_of("failed_run", "failed in "),
        label_of("active_run", "running in "), stale_causes_text(partition),
        partition_check_text(partition), one_line(text_of(partition, "partial_input"))})
    details += (details.empty() || part.empty() ? "" : "; ") + part;
  const auto date = text_of(partition, "date");
  return {date.empty() ? one_line(text_of(partition, "value")) : date,
          shown_partition_state(partition), time_cell(partition, "time"), label_of("producer", ""),
          details};
}

std::string declaration_text(const json_value& declaration) {
  if (declaration.is_null())
    return {};
  std::string page = "Declared: partitions " + one_line(compact(member(declaration, "partitions")));
  for (const std::string name : {"timezone", "freshness"})
    if (const auto value = text_of(declaration, name); !value.empty())
      page.append(", ").append(name).append(" ").append(one_line(value));
  if (const auto& calendar = member(declaration, "calendar"); !calendar.is_null()) {
    const auto name = one_line(text_of(calendar, "name"));
    page += name.empty() ? ", on business days" : ", calendar " + name;
  }
  if (const auto late = text_of(member(declaration, "late"), "message"); !late.empty())
    page += "\nLate: " + one_line(late);
  for (const auto& warning : strings_of(declaration, "warnings"))
    page += "\nwarning: " + one_line(warning);
  return page + "\n";
}

std::string partition_query(const invocation& call) {
  std::string query;
  for (const std::string_view name : {"key", "from", "to", "number"})
    if (call.given.has(name))
      query.append("&")
        .append(name == "number" ? "first" : name)
        .append("=")
        .append(client::percent_encode(call.given.text(name)));
  std::string params;
  for (const auto& param : call.given.all("param"))
    params += (params.empty() ? "" : ",") + param;
  return params.empty() ? query : query + "&params=" + client::percent_encode(params);
}

exit_code list_partitions(const invocation& call, const std::string& signal) {
  const auto response = call.link().get(
    "/api/v3/partitions?signal=" + client::percent_encode(signal) + partition_query(call));
  if (!response)
    return report(call, response.error(), "tutti signal lineage");
  const auto& partitions = elements_of(*response, "partitions");
  auto page = list_text(
    partitions,
    {{"PARTITION", "STATE", "UPDATED", "BY", "DETAILS"}, partition_row, "No partition matches."},
    call.how);
  if (text_of(*response, "has_more") == "true")
    page += "Older partitions are not shown; use --to or -n.\n";
  page += stale_limit_note(*response) + declaration_text(member(*response, "declaration"));
  // Without its prefix, such a name would select a workflow.
  const auto operand = signal.starts_with("workflow:") ? "signal:" + signal : signal;
  print(call, *response,
        page + "To rerun, also downstream: tutti signal partitions"
          + (call.given.has("env") ? " --env " + call.environment : "") + " "
          + shell_operand(operand, " --run all") + "\n");
  return exit_code::ok;
}

exit_code request_withdrawal(const invocation& call, const std::string& signal) {
  for (const std::string name : {"key", "from", "to", "number", "run", "select", "history", "rerun",
                                 "yes", "plan", "no-wait"})
    if (call.given.has(name))
      return report_usage(call, "use either --withdraw or --" + name);
  boost::json::object params;
  for (const auto& param : call.given.all("param")) {
    const auto equals = param.find('=');
    if (equals == std::string::npos
        || !params.emplace(param.substr(0, equals), param.substr(equals + 1)).second)
      return report_usage(call, "-p needs NAME=VALUE, once for each NAME");
  }
  if (params.empty() || signal.starts_with("workflow:"))
    return report_usage(
      call, "--withdraw needs a table or signal, and its partition, such as -p day=2026-01-05");
  const auto command = "tutti signal partitions"
                       + (call.given.has("env") ? " --env " + call.environment : "") + " ";
  const auto response
    = call.link().send("POST", "/api/v3/partitions/actions/withdraw",
                       compact(boost::json::object{{"signal", signal}, {"params", params}}),
                       "application/json");
  if (!response)
    return report(call, response.error(), command + shell_operand(signal));
  print(call, *response,
        "Withdrew " + one_line(signal + " " + compact(params))
          + ". No data was deleted.\nTo see what is stale: " + command
          + shell_operand(signal, " --run stale") + "\nTo write it again: " + command
          + shell_operand(signal, " --run all --select DATE") + "\n");
  return exit_code::ok;
}

status check_selection_usage(const invocation& call) {
  for (const std::string name : {"from", "to", "history"})
    if (call.given.has(name))
      return bad_request("use either --select or --" + name);
  for (const auto& param : call.given.all("param"))
    if (param.find('=') == std::string::npos)
      return bad_request("-p needs NAME=VALUE");
  return unit{};
}

/// `lists_signal` says that the operation is the plain list of a signal's partitions.
status check_partitions_usage(const invocation& call, bool lists_signal) {
  // An unset shell variable must not widen a rerun or drop its precondition.
  for (const std::string name : {"from", "to", "plan", "select"})
    if (call.given.has("run") && std::ranges::count(call.given.all(name), "") > 0)
      return bad_request("--" + name + " needs a value");
  if (call.given.has("run") && call.given.has("rerun"))
    return bad_request("use either --run or --rerun");
  if (call.given.has("yes") && !call.given.has("run") && !call.given.has("rerun"))
    return bad_request("--yes needs --rerun or --run");
  for (const std::string name : {"plan", "history", "no-wait", "select"})
    if (call.given.has(name) && !call.given.has("run"))
      return bad_request("--" + name + " needs --run");
  if (call.given.has("no-wait") && !call.given.has("yes") && !call.given.has("plan"))
    return bad_request("--no-wait needs --yes or --plan");
  if (!lists_signal && (call.given.has("key") || call.given.has("number")))
    return bad_request("--key and -n apply only to the list of a signal's partitions");
  if (call.given.has("select"))
    return check_selection_usage(call);
  if (!lists_signal && call.given.has("param"))
    return bad_request("-p applies only to the list of a signal's partitions, and to --select");
  return unit{};
}

exit_code handle_partitions(const invocation& call) {
  const auto& name = call.given.words.front();
  const auto is_workflow = name.starts_with("workflow:");
  const auto signal = name.starts_with("signal:") ? name.substr(name.find(':') + 1) : name;
  if (call.given.has("withdraw"))
    return request_withdrawal(call, signal);
  const auto reruns = call.given.has("rerun") || call.given.has("run");
  if (const auto usage = check_partitions_usage(call, !reruns && !is_workflow); !usage)
    return report_usage(call, usage.error().message);
  if (!reruns && !is_workflow)
    return list_partitions(call, signal);
  const auto focus = is_workflow ? name : "signal:" + signal;
  if (call.given.has("run"))
    return request_rerun(call, focus);
  const auto target = "/api/v3/stale-runs?focus=" + client::percent_encode(focus)
                      + (reruns ? "" : "&downstream=false") + partition_query(call);
  return call.given.has("yes") ? rerun_stale_runs(call, focus, target)
                               : show_stale_runs(call, target);
}

} // namespace

command partitions_subcommand() {
  return {
    .name = "partitions",
    .summary = "list partitions, and run what is missing, failed or stale",
    .arguments = {"NAME", 1, 1},
    .flags
    = {{"key", 0, "PARAM", "the param that names a partition; by default the date"},
       {"param", 'p', "NAME=VALUE", "only partitions with this value; can be repeated"},
       {"from", 0, "VALUE", "only partitions from this date or value"},
       {"to", 0, "VALUE", "only partitions up to this date or value"},
       {"number", 'n', "N", "list at most N, 1 to 1000; 100 by default"},
       {"withdraw", 0, "", "take back the partition that -p names; its readers become stale"},
       {"run", 0, "STATES", "plan new runs, also downstream: all, or missing,failed,stale"},
       {"select", 0, "FROM[..TO]", "with --run: only these partitions; can be repeated"},
       {"history", 0, "", "with --run: also older partitions, and scheduled times"},
       {"rerun", 0, "", "plan restarts of the stale runs, with their original versions"},
       {"yes", 'y', "", "with --run or --rerun: start the runs in order, and wait"},
       {"plan", 0, "ID", "with --run: like --yes, but fail if that plan is outdated"},
       {"no-wait", 0, "", "with --yes or --plan: return while the server continues"}},
    .help
    = "  A partition is stale if an input of the run that produced it was announced again, or\n"
      "  is stale itself. NAME is a signal or table:CONNECTION/TABLE; workflow:ID lists the\n"
      "  stale runs of a workflow.\n"
      "  --run uses the active versions, and continues if you close the terminal.\n",
    .examples
    = "  tutti signal partitions db/clean --from 2026-01-01 -p region=eu\n"
      "  tutti signal partitions db/orders --run all\n"
      "  tutti signal partitions table:dwh/orders --withdraw -p day=2026-01-05\n"
      "  tutti signal partitions db/clean --run all --select 2026-01-05..2026-01-07 -p region=eu\n"
      "  tutti signal partitions db/orders --run missing,stale --yes\n",
    .run = handle_partitions,
  };
}

} // namespace tutti::ctl
