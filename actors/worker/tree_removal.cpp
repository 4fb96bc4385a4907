#include "actors/worker/tree_removal.hpp"

#include "actors/worker/run_folder.hpp"

#include <filesystem>

namespace tutti::worker {

namespace fs = std::filesystem;

namespace {

/// Unlike `remove_all`, goes on after a failure. The longest possible path bounds the depth.
void remove_what_can_go(const fs::path& path) {
  std::error_code failure;
  if (fs::is_directory(fs::symlink_status(path, failure))) {
    fs::permissions(path, fs::perms::owner_all, fs::perm_options::add, failure);
    for (fs::directory_iterator i{path, failure}, end; !failure && i != end; i.increment(failure))
      remove_what_can_go(i->path());
  }
  fs::remove(path, failure);
}

} // namespace

status remove_tree(const std::string& path) {
  std::error_code failure;
  fs::remove_all(path, failure);
  if (!failure)
    return unit{};
  remove_what_can_go(path);
  fs::remove_all(path, failure);
  if (failure)
    return io_error("cannot remove " + path, failure.value());
  return unit{};
}

} // namespace tutti::worker
