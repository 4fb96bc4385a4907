#include "actors/admin/backup/catalog.hpp"
#include "actors/admin/backup/data_directory.hpp"
#include "actors/admin/backup/restored_settings.hpp"
#include "actors/executors/blobs/owned_store.hpp"
#include "tools/ctl/actions/backups.hpp"
#include "tools/ctl/actions/cluster_settings.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

// `tutti admin restore`: builds a new data directory from a backup, without a server. The target
// must be new or empty, and a blob store that belongs to another cluster is rejected, so a restore
// overwrites nothing. The result is one paused node, and settings that connect to other systems are
// left out, so a drill does not act on production.
namespace tutti::ctl {

namespace {

/// Whether the blob store has the marker of the backup's cluster. It fails for that of another.
result<bool> is_marked_for(backup::archive& blob_store, const backup::manifest& content) {
  const auto marker = blob_store.read(blobs::owner_marker, 0, blobs::owner_marker_max_bytes);
  if (!marker && marker.error().code != ec::not_found)
    return marker.error();
  const auto owner = marker ? blobs::owner_in_marker(*marker) : std::string{};
  if (!owner.empty() && owner != content.source)
    return error{ec::conflict, blobs::foreign_store_message(blob_store.describe({}))};
  return !owner.empty();
}

status restore_data_directory(const invocation& call) {
  const auto data = call.given.text("data");
  const auto source = TUTTI_TRY(open_backup_location(call, call.given.text("from")));
  const auto blob_store = TUTTI_TRY(open_backup_location(
    call, call.given.has("blob-store") ? call.given.text("blob-store") : data + "/blobs"));
  const auto name = TUTTI_TRY(select_backup(call, *source));
  backup::new_data_directory target{data};
  TUTTI_TRY(target.create());
  const auto content = TUTTI_TRY(backup::read_manifest(*source, backup::to_string(name)));
  const auto is_marked = TUTTI_TRY(is_marked_for(*blob_store, content));
  const auto contents
    = TUTTI_TRY(backup::restore_backup(*source, name, target.store(), *blob_store));
  if (!is_marked)
    TUTTI_TRY(backup::put_bytes(*blob_store, blobs::owner_marker, content.source + '\n'));
  TUTTI_TRY(
    backup::skip_lost_changes(target.store(), contents.content.marks.size(), wall_clock_ms()));
  const auto settings = TUTTI_TRY(backup::detach_settings(target.store(), data));
  const auto needs_key = !settings.secret_key_ids.empty();
  TUTTI_TRY(target.finish(contents.content.marks.size(), contents.content.login_required));
  auto summary = backup_contents_json(contents);
  summary["data"] = data;
  summary["needs_secret_key"] = needs_key;
  auto text = "Restored backup " + contents.content.name + " (" + time_text(name.time) + ") into "
              + one_line(data) + ".\n" + missing_blobs_text(contents.missing_blob_count);
  text += describe_restored_settings(settings, summary);
  if (needs_key)
    text += "The secrets are encrypted: copy secret.key there, or set secret-key-file.\n";
  print(call, summary, text + resume_instructions(data));
  return unit{};
}

/// Reads no manifest, so that a damaged backup does not hide the others.
status print_restore_points(const invocation& call) {
  const auto source = TUTTI_TRY(open_backup_location(call, call.given.text("from")));
  const auto names = TUTTI_TRY(backup::list_backups(*source));
  const auto location = source->describe({});
  boost::json::array elements;
  table shown{{"NAME", "TIME"}, {}};
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    const auto label = backup::to_string(*name);
    elements.push_back(boost::json::object{{"name", label}, {"time", name->time}});
    shown.rows.push_back({label, time_text(name->time)});
  }
  const boost::json::object page{{"from", location}, {"elements", std::move(elements)}};
  print(call, page,
        names.empty() ? "No backups in " + one_line(location) + ".\n" : render(shown, call.how));
  return unit{};
}

exit_code handle_restore_list(const invocation& call) {
  if (call.given.text("from").empty() || call.given.has("data") || call.given.has("at")
      || call.given.has("blob-store"))
    return report_usage(call, "--list needs --from, and takes no --data, --at or --blob-store");
  const auto ok = print_restore_points(call);
  return ok ? exit_code::ok : report_file_error(call, ok.error());
}

exit_code handle_restore(const invocation& call) {
  if (call.given.has("list"))
    return handle_restore_list(call);
  if (call.given.text("from").empty() || call.given.text("data").empty())
    return report_usage(call, "--from and --data are required");
  const auto ok = restore_data_directory(call);
  return ok ? exit_code::ok : report_file_error(call, ok.error());
}

} // namespace

command restore_subcommand() {
  return {
    .name = "restore",
    .summary = "build a data directory from a backup",
    .flags = with_s3_flags(
      {{"from", 0, "PLACE", "directory or s3://BUCKET/PREFIX with backups"},
       {"at", 0, "TIME", "2026-12-03T18:00 (UTC), 2h or a backup; default: newest"},
       {"data", 0, "DIR", "new or empty data directory"},
       {"blob-store", 0, "PLACE", "where the blobs go; default: the data directory"},
       {"s3-encryption", 0, "KIND", "for --blob-store: AES256, aws:kms or aws:kms:dsse"},
       {"s3-kms-key", 0, "KEY", "KMS key for --s3-encryption"},
       {"list", 0, "", "only list the backups, newest first"}}),
    .help = "  Needs no server. The result is one paused node that others can join.\n"
            "  Start it, and then run 'tutti cluster resume'.\n",
    .examples = "  tutti admin restore --from /mnt/backups/tutti --data /var/lib/tutti\n"
                "  tutti admin restore --from s3://backups/tutti --at 2h --data drill\n"
                "  tutti admin restore --from s3://backups/tutti --list\n",
    .run = handle_restore,
  };
}

} // namespace tutti::ctl
