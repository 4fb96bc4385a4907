#include "tools/ctl/actions/support_archive.hpp"

#include "tools/ctl/invocation.hpp"

#include <zip.h>

#include <map>
#include <memory>
#include <tuple>

// `tutti admin support`: collects the report of each member through one server, and writes
// them into a ZIP file. The members decide what a report contains. One that does not respond is
// only named, since the archive matters most in an outage.
namespace tutti::ctl {

namespace {

using archive_files = std::map<std::string, std::string>;

void add_report_files(archive_files& files, std::int64_t node, const json_value& response) {
  for (const auto& [name, content] : object_of(response, "value"))
    // The name becomes a path when the archive is unpacked.
    if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == std::string_view::npos)
      files["node-" + std::to_string(node) + "/" + std::string{name}
            + (content.is_string() ? ".txt" : ".json")]
        = content.is_string() ? std::string{content.get_string()} : pretty(content);
}

status write_zip(const std::string& path, const archive_files& files) {
  const auto failure = [&](const std::string& cause) {
    return bad_request("cannot write " + path + ": " + cause + "; name another file");
  };
  auto code = 0;
  std::unique_ptr<zip_t, decltype(&zip_discard)> archive{
    zip_open(path.c_str(), ZIP_CREATE | ZIP_EXCL, &code), zip_discard};
  if (!archive)
    return failure(code == ZIP_ER_EXISTS ? "it exists" : "it cannot be created");
  for (const auto& [name, content] : files) {
    auto* source = zip_source_buffer(archive.get(), content.data(), content.size(), 0);
    if (zip_file_add(archive.get(), name.c_str(), source, 0) < 0) {
      zip_source_free(source);
      return failure(zip_strerror(archive.get()));
    }
  }
  if (zip_close(archive.get()) != 0)
    return failure(zip_strerror(archive.get()));
  std::ignore = archive.release(); // Closing has freed it.
  return unit{};
}

exit_code write_support_archive(const invocation& call) {
  const auto now = wall_clock_ms();
  const auto path = call.given.words.empty()
                      ? "tutti-support-" + std::to_string(now / 1000) + ".zip"
                      : call.given.words.front();
  const auto link = call.link();
  const auto first = link.get("/api/v3/shell/report");
  if (!first)
    return report(call, first.error());
  archive_files files;
  const auto self = number_of(*first, "node");
  add_report_files(files, self, *first);
  boost::json::array included{self};
  boost::json::array missing;
  std::string page;
  // A single node rejects this request, and has no other members.
  const auto cluster = link.get("/api/v3/cluster");
  if (!cluster && cluster.error().code != ec::precondition_failed)
    return report(call, cluster.error());
  const auto members = cluster ? elements_of(*cluster, "nodes") : boost::json::array{};
  for (const auto& one : members) {
    const auto node = number_of(one, "node");
    if (node == self)
      continue;
    const auto other = link.get("/api/v3/shell/report?node=" + std::to_string(node));
    (other ? included : missing).push_back(node);
    if (other)
      add_report_files(files, node, *other);
    else
      page += "Node " + std::to_string(node) + " is missing: " + one_line(other.error().message)
              + "\n";
  }
  boost::json::object summary{{"create_time", now}, {"nodes", included}, {"missing", missing}};
  files["manifest.json"] = pretty(summary);
  if (const auto written = write_zip(path, files); !written)
    return report(call, written.error());
  summary["file"] = path;
  print(call, summary,
        page + "Wrote " + path + ", with " + counted(std::ssize(included), "node") + ".\n");
  return exit_code::ok;
}

} // namespace

command support_archive_subcommand() {
  return {
    .name = "support",
    .summary = "write the state of all reachable members to a ZIP file",
    .arguments = {"[FILE]", 0, 1},
    .help
    = "  The archive has metrics, shards, queues, problems, numeric options and the names of\n"
      "  recent log events. It has no secrets, parameters, outputs or names of workflows.\n"
      "  The command needs no quorum, and does not replace a file.\n",
    .examples = "  tutti admin support\n"
                "  tutti -s unix:/var/lib/tutti/admin.sock admin support outage.zip\n",
    .run = write_support_archive,
  };
}

} // namespace tutti::ctl
