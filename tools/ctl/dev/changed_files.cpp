#include "tools/ctl/dev/changed_files.hpp"

#include "actors/executors/files/bundle_exclusions.hpp"
#include "tools/ctl/project/directory_scan.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <iterator>
#include <map>

namespace tutti::ctl {

namespace {

constexpr std::size_t searched_entries_max = 200'000;
constexpr std::size_t listed_changes_max = 10;
/// A directory with more changed files, such as the store of MLflow, gets one line.
constexpr std::size_t changes_per_directory_max = 3;
/// The kernel stamps files with a clock that is up to one tick behind.
constexpr std::int64_t file_clock_lag_ms = 10;

struct changed_paths {
  /// Relative paths, by their first component.
  std::map<std::string, std::vector<std::string>> groups;
  bool is_complete = true;
};

/// Uses the change time, because a program that copies a file can preserve its modification time.
bool has_changed_since(const std::filesystem::path& path, std::int64_t since_ms) {
  struct stat file {};

  return ::lstat(path.c_str(), &file) == 0
         && file.st_ctim.tv_sec * 1000 + file.st_ctim.tv_nsec / 1'000'000
              >= since_ms - file_clock_lag_ms;
}

changed_paths find_changed_paths(const std::filesystem::path& directory, std::int64_t since_ms) {
  using iterator = std::filesystem::recursive_directory_iterator;
  const files::bundle_exclusions exclusions;
  changed_paths found;
  std::size_t entry_count = 0;
  std::error_code failure;
  std::error_code unknown;
  for (iterator entry{directory, std::filesystem::directory_options::skip_permission_denied,
                      failure};
       !failure && entry != iterator{}; entry.increment(failure)) {
    if (++entry_count > searched_entries_max) {
      found.is_complete = false;
      break;
    }
    const auto& path = entry->path();
    const auto is_directory = !entry->is_symlink(unknown) && entry->is_directory(unknown);
    if (exclusions.is_generated(path, is_directory)
        || (is_directory && exclusions.is_installation(path))) {
      entry.disable_recursion_pending();
    } else if (!is_directory && has_changed_since(path, since_ms)) {
      const auto relative = path.lexically_relative(directory);
      found.groups[relative.begin()->string()].push_back(relative.string());
    }
  }
  return found;
}

} // namespace

void print_changed_files(const invocation& call, const std::filesystem::path& directory,
                         std::int64_t since_ms) {
  auto changed = find_changed_paths(directory, since_ms);
  std::vector<std::string> lines;
  std::size_t file_count = 0;
  for (auto& [top, paths] : changed.groups) {
    file_count += paths.size();
    std::ranges::sort(paths);
    if (paths.size() > changes_per_directory_max)
      lines.push_back(top + "/ (" + std::to_string(paths.size()) + " files)");
    else
      lines.insert(lines.end(), paths.begin(), paths.end());
  }
  if (lines.empty())
    return;
  call.out() << "  files      " << (changed.is_complete ? "" : "at least ") << file_count
             << " changed during the run, in " << one_line(directory.string()) << "\n";
  for (std::size_t at = 0; at < std::min(lines.size(), listed_changes_max); ++at)
    call.out() << "             " << one_line(lines[at]) << "\n";
  if (lines.size() > listed_changes_max)
    call.out() << "             and " << lines.size() - listed_changes_max << " more\n";
}

std::vector<std::string> changed_input_files(const std::filesystem::path& directory,
                                             std::int64_t since_ms) {
  const auto contents = scan_directory(directory, {});
  const auto documents = contents ? contents->documents : std::vector<definition_file>{};
  const auto python_files = contents ? contents->python_files : std::vector<std::string>{};
  const auto is_pushed = [&](const std::filesystem::path& path) {
    return std::ranges::count(python_files, path.string()) > 0 || path == dsl::project_file_name
           || std::ranges::any_of(documents, [&](const definition_file& document) {
                return document.name == directory / path;
              });
  };
  std::vector<std::string> files;
  for (const auto& group : find_changed_paths(directory, since_ms + file_clock_lag_ms).groups)
    std::ranges::remove_copy_if(group.second, std::back_inserter(files), is_pushed);
  std::ranges::sort(files);
  return files;
}

} // namespace tutti::ctl
