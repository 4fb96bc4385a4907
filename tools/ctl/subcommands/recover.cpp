#include "actors/admin/backup/recovery.hpp"
#include "tools/ctl/actions/backups.hpp"
#include "tools/ctl/actions/cluster_settings.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

// `tutti admin recover`: builds the data directory of one paused node from the stopped survivors of
// a cluster that has lost its majority. `backup::recover_cluster` does the work. Acknowledged
// writes may be gone, so the output lists the runs that the operator should check before resuming.
namespace tutti::ctl {

namespace {

const char* run_finding_name(backup::run_finding finding) {
  if (finding == backup::run_finding::in_progress)
    return "in_progress";
  return finding == backup::run_finding::lost ? "lost" : "unlisted";
}

exit_code handle_recover(const invocation& call) {
  const auto sources = call.given.all("from");
  const auto data = call.given.text("data");
  if (sources.empty() || data.empty())
    return report_usage(call, "--from and --data are required");
  const auto recovered = backup::recover_cluster(
    std::vector<std::filesystem::path>(sources.begin(), sources.end()), data, wall_clock_ms());
  if (!recovered)
    return report_file_error(call, recovered.error());
  boost::json::array runs;
  table shown{{"WORKFLOW", "RUN", "RUN", "FINDING"}, {}};
  for (const auto& run : recovered->runs) {
    runs.push_back(boost::json::object{{"workflow_id", run.workflow_id},
                                       {"instance_id", run.instance_id},
                                       {"run_id", run.run_id},
                                       {"finding", run_finding_name(run.finding)}});
    shown.rows.push_back({one_line(run.workflow_id), std::to_string(run.instance_id),
                          std::to_string(run.run_id), run_finding_name(run.finding)});
  }
  auto text = "Recovered the cluster into " + one_line(data)
              + ". Writes that only the lost nodes had are gone.\n";
  if (recovered->repaired_channels > 0)
    text += "Messages were lost or will be repeated between "
            + counted(recovered->repaired_channels, "pair") + " of shards.\n";
  text += runs.empty() ? "No run was in progress.\n"
                       : "These runs may have lost something:\n" + render(shown, call.how);
  boost::json::object summary{{"data", data},
                              {"repaired_channels", recovered->repaired_channels},
                              {"runs", runs}};
  text += describe_restored_settings(recovered->settings, summary);
  print(call, summary, text + resume_instructions(data));
  return exit_code::ok;
}

} // namespace

command recover_subcommand() {
  return {
    .name = "recover",
    .summary = "build a data directory from the survivors of a lost cluster",
    .flags = {{"from", 0, "DIR", "data directory of a stopped survivor; can be repeated"},
              {"data", 0, "DIR", "new or empty data directory"}},
    .help = "  Use it when a majority of the nodes is permanently lost. It needs no\n"
            "  server, and lists the runs that may have lost something. The result is one\n"
            "  paused node that others can join.\n",
    .examples = "  tutti admin recover --from /var/lib/tutti/old --data /var/lib/tutti/new\n",
    .run = handle_recover,
  };
}

} // namespace tutti::ctl
