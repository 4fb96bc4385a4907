#include "actors/worker/ended_runs.hpp"

#include "actors/worker/tree_removal.hpp"
#include "runtime/base/log.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <vector>

namespace tutti::worker {

namespace fs = std::filesystem;

namespace {

constexpr char unremovable_folder[] = "unremovable";
constexpr std::size_t unremovable_count_max = 1'000;

error failed(const std::string& doing, const std::string& path, const std::error_code& why) {
  return io_error("cannot " + doing + " " + path, why.value());
}

/// The days that have a folder, newest first.
result<std::vector<std::int64_t>> days_in(const std::string& folder) {
  std::vector<std::int64_t> days;
  std::error_code why;
  for (fs::directory_iterator i{folder, why}, end; !why && i != end; i.increment(why)) {
    auto name = i->path().filename().string();
    std::int64_t day = 0;
    auto [stop, bad] = std::from_chars(name.data(), name.data() + name.size(), day);
    if (bad == std::errc{} && stop == name.data() + name.size())
      days.push_back(day);
  }
  if (why && why != std::errc::no_such_file_or_directory && why != std::errc::not_a_directory)
    return failed("list", folder, why);
  std::sort(days.rbegin(), days.rend());
  return days;
}

} // namespace

status ended_runs::take(const std::string& from, const std::string& step_uuid,
                        std::int64_t day) const {
  auto to = folder_ + "/" + std::to_string(day);
  std::error_code why;
  fs::create_directories(to, why);
  if (why)
    return failed("make folder", to, why);
  fs::rename(from, to + "/" + step_uuid, why);
  if (why && why != std::errc::no_such_file_or_directory)
    return failed("move run folder", from, why);
  return unit{};
}

result<std::string> ended_runs::find(const std::string& step_uuid) const {
  const auto days = days_in(folder_);
  if (!days)
    return days.error();
  for (auto day : *days) {
    auto path = folder_ + "/" + std::to_string(day) + "/" + step_uuid;
    std::error_code why;
    if (fs::exists(path, why))
      return path;
    if (why)
      return failed("look for", path, why);
  }
  return error{ec::not_found, "step " + step_uuid + " has no run folder", {}};
}

result<run_folder> ended_runs::open(const std::string& runs_dir,
                                    const std::string& step_uuid) const {
  auto folder = run_folder::open(runs_dir + "/" + step_uuid);
  if (folder || folder.error().code != ec::not_found)
    return folder;
  const auto path = find(step_uuid);
  if (!path)
    return path.error();
  return run_folder::open(*path);
}

result<bool> ended_runs::remove_before(std::int64_t oldest, std::size_t most) const {
  const auto days = days_in(folder_);
  if (!days)
    return days.error();
  result<bool> out = false;
  for (auto day : *days) {
    if (day >= oldest)
      continue;
    auto path = folder_ + "/" + std::to_string(day);
    std::error_code why;
    for (fs::directory_iterator i{path, why}, end; !why && i != end; i.increment(why)) {
      if (most == 0)
        return true;
      if (auto removed = remove(i->path()); removed)
        --most;
      else
        out = removed.error();
    }
    fs::remove(path, why);
    if (why && out)
      out = failed("remove folder", path, why);
  }
  return out;
}

status ended_runs::remove(const std::string& path) const {
  auto removed = remove_tree(path);
  if (removed || removed.error().code == ec::unavailable)
    return removed;
  const auto to = fs::path{folder_} / unremovable_folder / fs::path{path}.filename();
  std::error_code why;
  fs::create_directories(to.parent_path(), why);
  fs::rename(path, to, why);
  if (why)
    return removed;
  log::warning("run-unremovable", {{"folder", to.string()}, {"why", removed.error().message}});
  return unit{};
}

std::size_t ended_runs::count_unremovable() const {
  std::size_t count = 0;
  std::error_code why;
  for (fs::directory_iterator i{fs::path{folder_} / unremovable_folder, why}, end;
       !why && i != end && count < unremovable_count_max; i.increment(why))
    ++count;
  return count;
}

} // namespace tutti::worker
