#include "actors/node/data_folder.hpp"

#include "actors/transport/peer/durable_file.hpp"
#include "config/options/node_options.hpp"
#include "runtime/base/log.hpp"

#include <unistd.h>

#include <cerrno>
#include <fstream>

namespace tutti::actors {

namespace {

/// From 2 on, version N may hold the rows, timers and messages of protocol N + 1.
constexpr std::int64_t layout_version = 7;

struct format {
  std::int64_t version = 0;
  std::int64_t shards = 0;
  std::int64_t node = 1;
};

result<format> read_format(const std::filesystem::path& file) {
  std::ifstream in{file};
  format f;
  std::string key;
  while (in >> key) {
    if (key == "version" || key == "\xEF\xBB\xBFversion")
      in >> f.version;
    else if (key == "shards")
      in >> f.shards;
    else if (key == "node")
      in >> f.node;
    else
      in >> key;
  }
  if (f.version < 1 || f.shards < 1 || f.node < 1)
    return error{ec::corrupt, "file " + file.string()
                                + " does not say version and shards; restore it from a backup of "
                                  "the data folder"};
  if (f.version > layout_version)
    return error{ec::precondition_failed,
                 "data directory " + file.parent_path().string() + " has layout version "
                   + std::to_string(f.version) + ", but this program supports up to "
                   + std::to_string(layout_version) + "; use a newer release"};
  return f;
}

/// Missing, or empty or all zeros as a power cut leaves a file that was not synced.
bool is_format_lost(const std::filesystem::path& file) {
  std::error_code why;
  const auto size = std::filesystem::file_size(file, why);
  if (why)
    return why == std::errc::no_such_file_or_directory;
  std::ifstream in{file, std::ios::binary};
  std::uintmax_t zeros = 0;
  while (in.get() == 0)
    ++zeros;
  return zeros == size;
}

status save_format(const std::filesystem::path& file, const format& x) {
  return write_durable_file(file, "version " + std::to_string(x.version) + "\nshards "
                                    + std::to_string(x.shards) + "\nnode " + std::to_string(x.node)
                                    + "\n");
}

status write_format(const std::filesystem::path& file, const std::filesystem::path& store,
                    folder_numbers numbers, const numbers_source& recover) {
  std::error_code ignored;
  if (recover && !std::filesystem::is_empty(store, ignored)) {
    const auto known = recover(store);
    if (!known)
      return known.error();
    numbers = known->value_or(numbers);
    log::warning("format-restored", {{"file", file.string()},
                                     {"shards", std::to_string(numbers.shards)},
                                     {"node", std::to_string(numbers.node_id)}});
  }
  return save_format(file, {.version = 1, .shards = numbers.shards, .node = numbers.node_id});
}

error unusable_folder(const std::filesystem::path& folder, const std::string& why) {
  return {ec::io, "cannot create the data directory " + folder.string() + ": " + why
                    + "; choose another with --data"};
}

/// A failure is no reason not to start: the volume of a container may belong to another user.
void close_to_others(const std::filesystem::path& entry) {
  using std::filesystem::perms;
  constexpr auto others = perms::group_all | perms::others_all;
  std::error_code why;
  const auto mode = std::filesystem::status(entry, why).permissions();
  // A sticky folder, such as /tmp, is meant to be shared.
  if (why || (mode & others) == perms::none || (mode & perms::sticky_bit) != perms::none)
    return;
  std::filesystem::permissions(entry, mode & ~others, why);
  if (why)
    log::warning("data-not-private", {{"path", entry.string()}, {"why", why.message()}});
}

} // namespace

status prepare_data_folder(const std::filesystem::path& folder) {
  if (auto ok = make_durable_folder(folder); !ok)
    return unusable_folder(folder, ok.error().message);
  if (::access(folder.c_str(), W_OK | X_OK) != 0)
    return unusable_folder(folder, std::generic_category().message(errno));
  std::error_code why;
  if (!std::filesystem::equivalent(folder, "/", why))
    close_to_others(folder);
  // One level is enough: the folders of attempts are private from their beginning.
  for (const auto* name :
       {"format", "cluster", "store", "runs", "ended", "pictures", "tuttid.log"}) {
    close_to_others(folder / name);
    for (std::filesystem::directory_iterator at{folder / name, why}, end; at != end;
         at.increment(why))
      if (!at->is_symlink(why))
        close_to_others(at->path());
  }
  return unit{};
}

result<std::optional<folder_numbers>> numbers_in_store(const storage::node_store& store) {
  const auto shards = store.shards();
  if (!shards)
    return shards.error();
  folder_numbers found;
  auto has_rows = false;
  for (const auto shard : *shards) {
    const auto position = store.position(shard);
    if (!position)
      return position.error();
    found.shards = static_cast<std::int64_t>(shard) + 1;
    if (position->hard.vote != 0)
      found.node_id = static_cast<std::int64_t>(position->hard.vote);
    const auto scanned = store.scan(shard, {}, {}, [&](std::string_view, std::string_view) {
      has_rows = true;
      return false;
    });
    if (!scanned)
      return scanned.error();
  }
  if (found.node_id != 0 && found.shards == std::ssize(*shards))
    return std::optional{found};
  if (!has_rows)
    return std::optional<folder_numbers>{};
  return error{ec::corrupt,
               "the file 'format' of the data folder is empty or missing, and the store does not "
               "tell the number of shards; restore the file from a backup"};
}

result<data_folder> open_data_folder(const std::filesystem::path& folder, std::int64_t shards,
                                     std::int64_t node_id, const numbers_source& recover) {
  data_folder found{folder / "store", folder / "runs", 0, 0};
  for (const auto& part : {found.store, found.runs})
    if (auto ok = make_durable_folder(part); !ok)
      return unusable_folder(folder, ok.error().message);
  const auto file = folder / "format";
  if (is_format_lost(file))
    if (auto ok = write_format(file, found.store, {shards, node_id}, recover); !ok)
      return ok.error();
  auto f = read_format(file);
  if (!f)
    return f.error();
  if (f->shards != shards && shards != config::node_options{}.shards)
    return error{ec::precondition_failed,
                 "data directory " + folder.string() + " was created with "
                   + std::to_string(f->shards)
                   + " shards, which cannot change; remove --shards or set it to "
                   + std::to_string(f->shards)};
  if (f->node != node_id && node_id != config::node_options{}.node_id)
    return error{
      ec::precondition_failed,
      "data directory " + folder.string() + " was created for node " + std::to_string(f->node)
        + ", which cannot change; remove --node-id or set it to " + std::to_string(f->node)};
  found.shards = static_cast<engine::shard_no>(f->shards);
  found.node_id = f->node;
  return found;
}

status write_new_format(const std::filesystem::path& folder, folder_numbers numbers) {
  return save_format(folder / "format", {layout_version, numbers.shards, numbers.node_id});
}

result<std::uint64_t> protocol_of_layout(const std::filesystem::path& folder) {
  const auto found = TUTTI_TRY(read_format(folder / "format"));
  return static_cast<std::uint64_t>(found.version + 1);
}

status raise_layout_version(const std::filesystem::path& folder) {
  auto found = read_format(folder / "format");
  if (!found)
    return found.error();
  if (std::exchange(found->version, layout_version) == layout_version)
    return unit{};
  return save_format(folder / "format", *found);
}

} // namespace tutti::actors
