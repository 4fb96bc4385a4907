#include "tools/ctl/actions/stale_runs.hpp"

#include "tools/ctl/actions/lists.hpp"

namespace tutti::ctl {

namespace {

list_row stale_run_row(const json_value& run) {
  return {run_label(run), key_label(run), text_of(run, "owner"), text_of(run, "state"),
          stale_causes_text(run)};
}

} // namespace

std::string stale_runs_table(const invocation& call, const boost::json::array& runs) {
  return list_text(
    runs, {{"RUN", "PARTITION", "OWNER", "STATE", "CAUSE"}, stale_run_row, "No stale runs."},
    call.how);
}

std::string key_label(const json_value& key) {
  const auto date = text_of(key, "date");
  const auto partition = text_of(key, "partition");
  auto label = date.empty() ? partition : date;
  if (!member(key, "run_ts").is_null())
    label = time_cell(key, "run_ts");
  for (const auto& param : object_of(key, "params"))
    if (const auto value = text_of(member(key, "params"), param.key()); value != partition)
      label.append(" ").append(param.key()).append("=").append(value);
  return one_line(label);
}

std::string stale_causes_text(const json_value& item) {
  std::string line;
  for (const auto& cause : elements_of(item, "causes")) {
    line += (line.empty() ? "" : "; ") + text_of(cause, "signal");
    for (const auto& param : object_of(cause, "params"))
      line += " " + std::string{param.key()} + "=" + text_of(member(cause, "params"), param.key());
    line += member(cause, "upstream").is_null() ? " is newer" : " is stale";
  }
  return one_line(line);
}

std::string stale_limit_note(const json_value& response) {
  return text_of(response, "incomplete") == "true"
           ? "Not everything could be checked, so more may be stale; narrow the range with --from "
             "and --to.\n"
           : "";
}

exit_code show_stale_runs(const invocation& call, const std::string& target) {
  const auto plan = call.link().get(target);
  if (!plan)
    return report(call, plan.error(), "tutti lineage");
  print(call, *plan, stale_runs_table(call, elements_of(*plan, "runs")) + stale_limit_note(*plan));
  return exit_code::ok;
}

} // namespace tutti::ctl
