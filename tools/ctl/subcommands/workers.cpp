#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/output/text.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

std::vector<std::string> worker_row(const std::string& type, const json_value& worker) {
  std::string labels;
  for (const auto& label : elements_of(worker, "labels"))
    if (label.is_string())
      labels.append(labels.empty() ? "" : ",").append(one_line(label.get_string()));
  return {one_line(text_of(worker, "name")), type,
          text_of(worker, "node"),           text_of(worker, "running"),
          text_of(worker, "capacity"),       labels};
}

std::string workers_page(const json_value& answer, const look& how) {
  table types{{"TYPE", "WORKERS", "RUNNING", "CAPACITY", "WAITING", "OLDEST"}, {}};
  table workers{{"WORKER", "TYPE", "NODE", "RUNNING", "CAPACITY", "LABELS"}, {}};
  for (const auto& x : elements_of(answer, "step_types")) {
    const auto type = one_line(text_of(x, "type"));
    const auto& connected = elements_of(x, "workers");
    types.rows.push_back(
      {type, std::to_string(connected.size()), text_of(x, "running"), text_of(x, "capacity"),
       text_of(x, "waiting"),
       number_of(x, "waiting") == 0 ? "-" : duration_text(number_of(x, "oldest_wait_ms"))});
    for (const auto& worker : connected)
      workers.rows.push_back(worker_row(type, worker));
  }
  if (types.rows.empty())
    return "No worker is connected, and no job is waiting\n";
  return render(types, how) + (workers.rows.empty() ? "" : "\n" + render(workers, how));
}

exit_code handle_workers(const invocation& call) {
  const auto answer = call.link().get("/api/v3/workers");
  if (!answer)
    return report(call, answer.error());
  print(call, *answer, workers_page(*answer, call.how));
  return exit_code::ok;
}

} // namespace

command workers_subcommand() {
  return {
    .name = "workers",
    .summary = "list connected workers and waiting jobs",
    .help = "  A worker is a service that runs the jobs of a step type, such as 'enrich'.\n",
    .examples = "  tutti admin workers\n",
    .run = handle_workers,
  };
}

} // namespace tutti::ctl
