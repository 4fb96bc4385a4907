#include "actors/executors/process/ended_runs.hpp"

#include "actors/executors/process/tree_removal.hpp"
#include "runtime/base/log.hpp"

#include <sys/stat.h>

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

struct ended_entry {
  std::pair<std::int64_t, std::int64_t> changed;
  std::int64_t bytes = 0;
  std::string name;
};

/// The attempts of a day, oldest first; of a large day only a sample.
std::vector<ended_entry> oldest_in(const std::string& day_path) {
  constexpr std::size_t sample_max = 2000;
  std::vector<ended_entry> entries;
  const auto day = run_folder::open(day_path);
  const auto names = day ? names_in(day->fd(), sample_max) : day.error();
  if (!names)
    return entries;
  for (const auto& name : *names)
    if (struct stat info = {}; ::fstatat(day->fd(), name.c_str(), &info, 0) == 0)
      entries.push_back({.changed = {info.st_mtim.tv_sec, info.st_mtim.tv_nsec},
                         .bytes = info.st_size,
                         .name = name});
  std::sort(entries.begin(), entries.end(),
            [](const auto& a, const auto& b) { return a.changed < b.changed; });
  return entries;
}

} // namespace

status ended_runs::take(const std::string& from, const std::string& step_uuid,
                        std::int64_t day) const {
  auto to = folder_ + "/" + std::to_string(day);
  std::error_code why;
  fs::create_directories(to, why);
  if (why)
    return failed("make folder", to, why);
  // A daemon that died while it packed the folder has left a file of that name.
  if (fs::exists(from, why))
    ::unlink((to + "/" + step_uuid).c_str());
  fs::rename(from, to + "/" + step_uuid, why);
  if (why && why != std::errc::no_such_file_or_directory)
    return failed("move run folder", from, why);
  return unit{};
}

status ended_runs::pack(const attempt_files& files, const std::string& step_uuid, std::int64_t day,
                        std::string_view report, run_folder::durable how) const {
  const auto to = folder_ + "/" + std::to_string(day);
  auto packed = files.pack(to + "/" + step_uuid, report, how);
  if (std::error_code why; !packed && fs::create_directories(to, why))
    return files.pack(to + "/" + step_uuid, report, how);
  return packed;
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
  if (std::error_code why; fs::is_regular_file(*path, why))
    return error{ec::conflict, "step " + step_uuid + " has ended and is packed"};
  return run_folder::open(*path);
}

result<attempt_files> ended_runs::open_files(const std::string& step_uuid) const {
  const auto path = find(step_uuid);
  return path ? attempt_files::open(*path) : path.error();
}

std::size_t ended_runs::remove_oldest(std::size_t most, std::int64_t spared_bytes) const {
  constexpr std::int64_t portion_bytes = 16 << 20;
  const auto days = days_in(folder_);
  if (!days)
    return 0;
  const auto path_of = [&](std::size_t index) {
    return folder_ + "/" + std::to_string((*days)[index]) + "/";
  };
  // The newest attempts may be of several days. This has the other attempts of those days.
  std::vector<std::vector<ended_entry>> unspared;
  for (auto spared = 0; spared < 100 && spared_bytes >= 0 && unspared.size() < days->size();) {
    auto& entries = unspared.emplace_back(oldest_in(path_of(unspared.size())));
    for (; spared < 100 && !entries.empty(); ++spared) {
      spared_bytes -= entries.back().bytes;
      if (spared_bytes >= 0)
        entries.pop_back();
    }
  }
  std::size_t count = 0;
  for (auto left = days->size(); left > 0 && count == 0; --left) {
    const auto path = path_of(left - 1);
    const auto entries = left <= unspared.size() ? std::move(unspared[left - 1]) : oldest_in(path);
    std::int64_t bytes = 0;
    for (const auto& entry : entries)
      if (count < most && bytes < portion_bytes && remove(path + entry.name)) {
        ++count;
        bytes += entry.bytes;
      }
  }
  return count;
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
  const auto name = fs::path{path}.filename().string();
  const auto to = fs::path{folder_} / unremovable_folder
                  / name.substr(name.starts_with('.') ? 1 : 0);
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
