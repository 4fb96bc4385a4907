#include "tools/ctl/kept_folders.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <utility>
#include <vector>

namespace tutti::ctl {

namespace fs = std::filesystem;

namespace {

constexpr const char* failed_run_mark = "failed-run";

/// Links are not followed: other users write to the same parent.
bool is_own_folder(const fs::path& folder) {
  struct stat facts {};

  return folder.filename().string().starts_with("tutti-") && ::lstat(folder.c_str(), &facts) == 0
         && S_ISDIR(facts.st_mode) && facts.st_uid == ::geteuid();
}

bool is_unchanged_since(const fs::path& folder, fs::file_time_type time) {
  std::error_code why;
  for (fs::recursive_directory_iterator i{folder, why}, end; !why && i != end; i.increment(why))
    if (!i->is_symlink(why) && i->last_write_time(why) > time)
      return false;
  return !why;
}

} // namespace

void keep_failed_folder(const fs::path& folder, std::size_t count_max) {
  std::ofstream{folder / failed_run_mark}
    << "'tutti run' removes this directory after " << count_max
    << " more failed runs, unless it changes or this file is deleted.\n";
  std::vector<std::pair<fs::file_time_type, fs::path>> marked;
  std::error_code why;
  for (fs::directory_iterator i{folder.parent_path(), why}, end; !why && i != end;
       i.increment(why)) {
    if (!is_own_folder(i->path()))
      continue;
    std::error_code unmarked;
    const auto time = fs::last_write_time(i->path() / failed_run_mark, unmarked);
    if (!unmarked)
      marked.emplace_back(time, i->path());
  }
  std::sort(marked.rbegin(), marked.rend());
  for (auto i = count_max; i < marked.size(); ++i)
    if (const auto& [time, old] = marked[i]; old != folder && is_unchanged_since(old, time))
      fs::remove_all(old, why);
}

} // namespace tutti::ctl
