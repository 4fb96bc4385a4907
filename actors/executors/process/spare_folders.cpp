#include "actors/executors/process/spare_folders.hpp"

#include "actors/executors/process/tree_removal.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <chrono>

// Reuses run directories, because creating and removing their files costs more than a short job. A
// finished directory is emptied in place and kept for a later attempt. It must be as good as new:
// if a supervisor still holds its lock, or the job has changed a file's mode or linked it
// elsewhere, it is not kept. One job must never see or influence the files of the next.
namespace tutti::worker {

namespace {

constexpr std::size_t spare_folders_max = 128;
constexpr off_t kept_bytes_max = 4096;

constexpr std::array<std::string_view, 6> reused_files{file_name::params, file_name::script,
                                                       "stdout.0",        "stderr.0",
                                                       "stdout.times",    "stderr.times"};

bool has_mode(const struct stat& info, mode_t mode) {
  // Folders may inherit the set-group-id bit.
  return (info.st_mode & ~mode_t{S_ISGID}) == mode;
}

/// Empties a file for reuse. Returns false if the job has linked it elsewhere, replaced it by a
/// link, or changed its permissions.
bool blank_file(const run_folder& folder, const char* name) {
  struct stat info = {};
  if (::fstatat(folder.fd(), name, &info, AT_SYMLINK_NOFOLLOW) != 0
      || !has_mode(info, S_IFREG | 0600) || info.st_nlink != 1)
    return false;
  // Each attempt overwrites these two files before anybody reads them, so small ones need not be
  // truncated.
  const auto is_rewritten = std::string_view{name} == file_name::params
                            || std::string_view{name} == file_name::result;
  return info.st_size <= (is_rewritten ? kept_bytes_max : 0)
         || unique_fd{::openat(folder.fd(), name, O_WRONLY | O_TRUNC | O_CLOEXEC | O_NOFOLLOW)};
}

bool is_private_folder(int fd) {
  struct stat info = {};
  return ::fstat(fd, &info) == 0 && has_mode(info, S_IFDIR | 0700) && info.st_uid == ::geteuid();
}

/// Replaces a subdirectory with a new, empty one.
bool renew_folder(const run_folder& folder, const char* name) {
  return (::unlinkat(folder.fd(), name, AT_REMOVEDIR) == 0
          || remove_tree(folder.path() + "/" + name))
         && folder.make_folder(name);
}

/// Prepares one entry of a run directory for the next attempt. `keep` handles `work` and `out`.
bool blank_entry(const run_folder& folder, const std::string& name) {
  if (name == file_name::lock || name == file_name::work || name == file_name::out
      || name == file_name::spare_tmp)
    return true;
  if (name == file_name::tmp)
    return remove_tree(folder.path() + "/" + name) && folder.make_folder(file_name::spare_tmp);
  // These two get the names under which the next attempt writes them.
  if (name == file_name::started)
    return blank_file(folder, file_name::started)
           && folder.rename(file_name::started, file_name::spec);
  if (name == file_name::result)
    return blank_file(folder, file_name::result)
           && folder.rename(file_name::result, (name + ".new").c_str());
  if (std::find(reused_files.begin(), reused_files.end(), name) != reused_files.end())
    return blank_file(folder, name.c_str());
  return remove_tree(folder.path() + "/" + name).has_value();
}

} // namespace

spare_folders::spare_folders(const std::string& runs_dir)
  : any_prefix_(runs_dir + "/.spare-"),
    own_prefix_(any_prefix_
                + std::to_string(std::chrono::system_clock::now().time_since_epoch().count())
                + "-") {}

std::string spare_folders::new_path() {
  return own_prefix_ + std::to_string(++path_count_);
}

bool spare_folders::is_left_over(const std::string& path) const {
  return path.starts_with(any_prefix_) && !path.starts_with(own_prefix_);
}

bool spare_folders::keep(const std::string& path, const std::vector<std::string>& names) {
  const auto folder = run_folder::open(path);
  // A supervisor that still has the lock may still touch the folder.
  if (!folder || !is_private_folder(folder->fd()) || !folder->lock())
    return false;
  const auto blank = [&](const std::string& name) { return blank_entry(*folder, name); };
  // A process outside the job may still have the job's own directories open, so they are replaced.
  if (!std::all_of(names.begin(), names.end(), blank) || !renew_folder(*folder, file_name::work)
      || !renew_folder(*folder, file_name::out))
    return false;
  const std::scoped_lock guard{mutex_};
  if (paths_.size() >= spare_folders_max)
    return false;
  paths_.push_back(path);
  return true;
}

std::optional<std::string> spare_folders::take() {
  const std::scoped_lock guard{mutex_};
  if (paths_.empty())
    return std::nullopt;
  auto path = std::move(paths_.back());
  paths_.pop_back();
  return path;
}

} // namespace tutti::worker
