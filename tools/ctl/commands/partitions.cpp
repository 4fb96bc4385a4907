#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/stale_runs.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

list_row partition_row(const json_value& partition) {
  const auto& producer = member(partition, "producer");
  const auto date = text_of(partition, "date");
  return {date.empty() ? text_of(partition, "value") : date, text_of(partition, "state"),
          time_cell(partition, "time"), producer.is_null() ? "" : run_label(producer),
          stale_causes_text(partition)};
}

std::string partition_query(const invocation& call) {
  std::string query;
  for (const std::string_view name : {"key", "from", "to", "number"})
    if (call.given.has(name))
      query.append("&")
        .append(name == "number" ? "first" : name)
        .append("=")
        .append(client::percent_encode(call.given.text(name)));
  return query;
}

exit_code list_partitions(const invocation& call, const std::string& signal) {
  const auto response = call.link().get(
    "/api/v3/partitions?signal=" + client::percent_encode(signal) + partition_query(call));
  if (!response)
    return report(call, response.error(), "tutti lineage");
  const auto& partitions = elements_of(*response, "partitions");
  auto page = list_text(
    partitions,
    {{"PARTITION", "STATE", "UPDATED", "BY", "CAUSE"}, partition_row, "No partition matches."},
    call.how);
  if (text_of(*response, "has_more") == "true")
    page += "Older partitions are not shown; use --to or -n.\n";
  page += stale_limit_note(*response);
  print(call, *response,
        page + "Stale runs, also downstream: tutti partitions " + shell_operand(signal, " --rerun")
          + "\n");
  return exit_code::ok;
}

exit_code handle_partitions(const invocation& call) {
  const auto& name = call.given.words.front();
  const auto is_workflow = name.starts_with("workflow:");
  const auto signal = name.starts_with("signal:") ? name.substr(name.find(':') + 1) : name;
  const auto reruns = call.given.has("rerun");
  if (call.given.has("yes") && !reruns)
    return report_usage(call, "--yes needs --rerun");
  if (!reruns && !is_workflow)
    return list_partitions(call, signal);
  if (call.given.has("key") || call.given.has("number"))
    return report_usage(call, "--key and -n apply only to the list of a signal's partitions");
  const auto target = "/api/v3/stale-runs?focus="
                      + client::percent_encode(is_workflow ? name : "signal:" + signal)
                      + (reruns ? "" : "&downstream=false") + partition_query(call);
  return call.given.has("yes") ? rerun_stale_runs(call, target) : show_stale_runs(call, target);
}

} // namespace

command partitions_command() {
  return {
    .name = "partitions",
    .group = command_group::monitor,
    .summary = "list the partitions of a signal, and rerun the stale ones",
    .arguments = {"NAME", 1, 1},
    .flags = {{"key", 0, "PARAM", "the param that names a partition; by default the date"},
              {"from", 0, "VALUE", "only partitions from this date or value"},
              {"to", 0, "VALUE", "only partitions up to this date or value"},
              {"number", 'n', "N", "list at most N, 1 to 1000; 100 by default"},
              {"rerun", 0, "", "preview the stale runs, including those downstream"},
              {"yes", 'y', "", "with --rerun: restart them in order, and wait"}},
    .help
    = "  A partition is stale if an input of the run that produced it was announced again, or\n"
      "  is stale itself. NAME is a signal; workflow:ID lists the stale runs of a workflow.\n",
    .examples = "  tutti partitions db/clean --from 2026-01-01\n"
                "  tutti partitions db/orders --rerun\n"
                "  tutti partitions db/orders --rerun --yes\n",
    .run = handle_partitions,
  };
}

} // namespace tutti::ctl
