#include "actors/admin/shell/snapshot.hpp"

#include "actors/executors/blobs/object_store.hpp"
#include "actors/executors/process/unique_fd.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/transport/peer/durable_file.hpp"
#include "runtime/base/text.hpp"

#include <fcntl.h>

#include <algorithm>
#include <fstream>
#include <sstream>

// Copies a running node into a data directory of its own, for example to examine it offline. The
// copy has a checkpoint of the store, links to the local blobs, and the small files such as keys.
// It is built under a temporary name and then renamed, so an interrupted snapshot never looks
// complete.
namespace tutti::shell {

namespace {

namespace fs = std::filesystem;

status fill_snapshot(const storage::node_store& store, const fs::path& data, const fs::path& to) {
  TUTTI_TRY(actors::make_durable_folder(to));
  TUTTI_TRY(store.checkpoint((to / "store").string()));
  // Link the blobs after the checkpoint. A blob's file is durable before its row, so every row of
  // the checkpoint then has its file.
  TUTTI_TRY(
    blobs::link_objects(actors::default_blob_directory(data), actors::default_blob_directory(to)));
  for (const auto* name : {"format", "cluster", "login", "settings", "clock", "secret.key",
                           "step-token.key", "identity.key", "account.key"}) {
    if (std::error_code why; !fs::exists(data / name, why) && !why)
      continue;
    std::ostringstream bytes;
    if (!(bytes << std::ifstream{data / name, std::ios::binary}.rdbuf()))
      return error{ec::io, "cannot read " + (data / name).string()};
    TUTTI_TRY(actors::write_durable_file(to / name, bytes.str()));
  }
  return unit{};
}

status rename_durably(const fs::path& from, const fs::path& to) {
  const worker::unique_fd parent{::open(to.parent_path().c_str(), O_RDONLY | O_CLOEXEC)};
  if (parent && ::rename(from.c_str(), to.c_str()) == 0 && ::fsync(parent.get()) == 0)
    return unit{};
  const auto why = std::generic_category().message(errno);
  return error{ec::io, "cannot create " + to.string() + ": " + why};
}

} // namespace

result<fs::path> snapshot_folder(const fs::path& data, const std::string& name) {
  const auto is_plain = [](char c) {
    return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z') || c == '-' || c == '_' || c == '.';
  };
  if (name.empty() || name.size() > 100 || name.front() == '.'
      || !std::all_of(name.begin(), name.end(), is_plain))
    return bad_request("'" + name
                       + "' is not a valid snapshot name: use up to 100 letters, digits, '-', '_' "
                         "and '.', not starting with '.'");
  std::error_code ignored;
  auto folder = fs::absolute(data, ignored) / "snapshots" / name;
  if (fs::exists(folder, ignored))
    return error{ec::conflict, folder.string() + " exists; remove it or choose another name"};
  return folder;
}

status write_snapshot(const storage::node_store& store, const fs::path& data, const fs::path& to) {
  const auto unfinished = to.parent_path() / ".unfinished";
  std::error_code ignored;
  fs::remove_all(unfinished, ignored);
  auto ok = fill_snapshot(store, data, unfinished);
  if (ok)
    ok = rename_durably(unfinished, to);
  fs::remove_all(unfinished, ignored);
  return ok;
}

} // namespace tutti::shell
