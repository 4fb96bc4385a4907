#include "actors/admin/backup/data_directory.hpp"
#include "tools/ctl/actions/backups.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

// `tutti admin verify`. Its argument selects one of three checks: a backup location or the data
// directory of a stopped node, both read by this process, or without an argument the replicas of
// the running cluster, which the server compares. A backup that lacks blobs fails, although it
// could be restored.
namespace tutti::ctl {

namespace {

exit_code verify_running_replicas(const invocation& call) {
  const auto task = run_backup_task(call, "/api/v3/backups/verify-replicas");
  if (!task)
    return report(call, task.error());
  if (text_of(*task, "state") != "succeeded")
    return report(call,
                  {ec::unprocessable, text_of(*task, "error"), strings_of(*task, "problems")});
  print(call, *task,
        "Read " + counted(number_of(*task, "replicas"), "replica")
          + " and found no damage or difference.\n");
  return exit_code::ok;
}

status verify_stopped_node(const invocation& call, const std::string& path) {
  const auto rows = TUTTI_TRY(backup::verify_data_directory(path));
  print(call, boost::json::object{{"data", path}, {"rows", rows}},
        "Data directory " + one_line(path) + " is intact (" + counted(rows, "row") + ").\n");
  return unit{};
}

status verify_backup_location(const invocation& call, const std::string& location) {
  const auto source = TUTTI_TRY(open_backup_location(call, location));
  const auto name = TUTTI_TRY(select_backup(call, *source));
  const auto contents = TUTTI_TRY(backup::verify_backup(*source, name));
  if (contents.lost_blob_count > 0)
    return error{ec::corrupt,
                 "backup " + contents.content.name + " is incomplete: it lacks "
                   + counted(contents.lost_blob_count, "blob")
                   + " that could not be read from the blob store, such as "
                   + contents.first_lost_blob
                   + "; check the option blob-store of the node that takes the backups"};
  auto summary = backup_contents_json(contents);
  auto text = "Backup " + contents.content.name + " (" + time_text(name.time)
              + ") is complete and consistent.\n" + missing_blobs_text(contents.missing_blob_count);
  if (!call.given.has("at")) {
    const auto checked = backup::verify_all_files(*source);
    if (!checked && checked.error().code == ec::corrupt)
      return error{ec::corrupt, checked.error().message + "; the newest backup, "
                                  + contents.content.name + ", is intact"};
    TUTTI_TRY(checked);
    const auto count = *checked;
    summary["backups"] = count;
    text += "The files of " + counted(count, "backup") + " are intact.\n";
  }
  print(call, summary, text);
  return unit{};
}

exit_code handle_verify(const invocation& call) {
  const auto& places = call.given.words;
  const auto is_backup = !places.empty() && !backup::is_data_directory(places.front());
  if (!is_backup && call.given.has("at"))
    return report_usage(call, "--at only applies to a backup location");
  if (places.empty())
    return verify_running_replicas(call);
  const auto ok = is_backup ? verify_backup_location(call, places.front())
                            : verify_stopped_node(call, places.front());
  return ok ? exit_code::ok : report_file_error(call, ok.error());
}

} // namespace

command verify_subcommand() {
  return {
    .name = "verify",
    .summary = "check a backup, a data directory or the running replicas",
    .arguments = {"[PLACE]", 0, 1},
    .flags = with_s3_flags({{"at", 0, "TIME", "only check the backup of this time or name"}}),
    .help = "  PLACE is a backup location or the data directory of a stopped node.\n"
            "  Without it, the server reads and compares the replicas of all shards.\n"
            "  The exit code is 4 if something is damaged.\n",
    .examples = "  tutti admin verify s3://backups/tutti\n"
                "  tutti admin verify /var/lib/tutti\n"
                "  tutti admin verify\n",
    .run = handle_verify,
  };
}

} // namespace tutti::ctl
