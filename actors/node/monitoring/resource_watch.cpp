#include "actors/node/monitoring/resource_watch.hpp"

#include "runtime/base/log.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

// This directory watches the node itself: its disk, memory, open files, clock and load.
//
// This file tells the shard coordinators when disk or memory is short, so that they reject new work
// before the store fails. The disk is short when its free bytes or inodes fall below a reserve.
//
// Recovering from a full disk needs space too, even to delete data. So when the disk gets tight,
// the node allocates *ballast* files that other programs cannot take. Half are freed when the store
// stops for lack of space, and the rest when a client cleans up or the node restarts.
namespace tutti::actors {

namespace {

constexpr std::uint64_t one_mib = std::uint64_t{1} << 20U;
constexpr std::chrono::milliseconds resource_look_pause{20};
constexpr std::uint64_t ballast_files_max = 64;

std::uint64_t reserve_inodes(const disk_space& space) {
  return std::min<std::uint64_t>(space.total_inodes / 10, 4096);
}

bool has_less_than(const std::optional<std::uint64_t>& left, std::uint64_t required) {
  return left && *left < required;
}

} // namespace

disk_space disk_space_of(const std::filesystem::path& folder) {
  struct statvfs disk {};

  disk_space out;
  if (::statvfs(folder.c_str(), &disk) != 0)
    return out;
  if (disk.f_blocks > 0)
    // Root may also use the blocks that the file system reserves.
    out.free_bytes = (::geteuid() == 0 ? disk.f_bfree : disk.f_bavail) * disk.f_frsize;
  if (disk.f_files > 0)
    out.free_inodes = disk.f_favail;
  out.total_bytes = disk.f_blocks * disk.f_frsize;
  out.total_inodes = disk.f_files;
  return out;
}

std::string low_disk_space(const disk_space& space, std::uint64_t reserve_bytes) {
  // A tenth of the disk, within bounds that suit very large and very small ones.
  const auto bytes_min
    = std::max({std::min(space.total_bytes / 10, 20'480 * one_mib),
                std::min(space.total_bytes / 4, 10 * reserve_bytes), 2 * reserve_bytes});
  if (has_less_than(space.free_bytes, bytes_min))
    return std::to_string(*space.free_bytes / one_mib) + " MB free";
  if (has_less_than(space.free_inodes, std::min<std::uint64_t>(space.total_inodes / 5, 200'000)))
    return std::to_string(*space.free_inodes) + " inodes free";
  return {};
}

std::int64_t resident_bytes() {
  std::ifstream in{"/proc/self/statm"};
  std::int64_t total = 0;
  std::int64_t resident = 0;
  in >> total >> resident;
  return resident * ::sysconf(_SC_PAGESIZE);
}

resource_watch::resource_watch(std::filesystem::path data, std::uint64_t reserve_bytes,
                               std::int64_t memory_bytes)
  : data_(std::move(data)),
    reserve_bytes_(reserve_bytes),
    memory_bytes_(memory_bytes) {
  // Opening the store needs space. The next check creates the ballast again if the disk is tight.
  std::error_code ignored;
  for (std::uint64_t i = 0; i < ballast_files_max; ++i)
    std::filesystem::remove(ballast_file(i), ignored);
}

std::uint64_t resource_watch::floor_bytes() const {
  return std::min(reserve_bytes_ / 8, 32 * one_mib);
}

std::optional<error> resource_watch::disk_shortage() {
  const std::lock_guard guard{mutex_};
  look_at_disk();
  return shortage_;
}

void resource_watch::on_cleanup() {
  const std::lock_guard guard{mutex_};
  next_disk_look_ = {};
  look_at_disk();
  if (shortage_)
    drop_ballast(0);
}

void resource_watch::on_store_full() {
  const std::lock_guard guard{mutex_};
  drop_ballast(ballast_files_max / 2);
}

bool resource_watch::memory_is_short() {
  if (const auto now = clock::now(); now >= next_memory_look_.load()) {
    next_memory_look_ = now + resource_look_pause;
    memory_short_ = resident_bytes() > memory_bytes_ / 2;
  }
  return memory_short_;
}

void resource_watch::look_at_disk() {
  constexpr std::uint64_t tight_reserves = 10;
  const auto now = clock::now();
  if (reserve_bytes_ == 0 || now < next_disk_look_)
    return;
  next_disk_look_ = now + resource_look_pause;
  const auto space = disk_space_of(data_);
  const auto before = std::exchange(shortage_, shortage_of(space));
  if (shortage_ && !before)
    log::error("disk-full", {{"why", shortage_->message}});
  else if (before && !shortage_)
    log::info("disk-has-room-again");
  // The disk is *tight* when less than ten times the reserve is free.
  const auto tight = has_less_than(space.free_bytes, tight_reserves * reserve_bytes_)
                     || has_less_than(space.free_inodes, tight_reserves * reserve_inodes(space));
  // The ballast takes at most half of what is left above the reserve, so require space for twice
  // the missing files.
  const auto files = 2 * (ballast_files_max - ballast_files_);
  if (tight && !has_less_than(space.free_bytes, reserve_bytes_ + files * ballast_file_bytes())
      && !has_less_than(space.free_inodes, reserve_inodes(space) + files))
    fill_ballast();
}

std::optional<error> resource_watch::shortage_of(const disk_space& space) const {
  const auto full = [&](std::uint64_t left, std::uint64_t needed, const std::string& measure) {
    return error{ec::disk_full, "disk full: " + std::to_string(left) + measure
                                  + " free in directory " + data_.string() + ", "
                                  + std::to_string(needed) + measure
                                  + " needed; free some space, and writes resume automatically"};
  };
  if (has_less_than(space.free_bytes, reserve_bytes_))
    return full(*space.free_bytes / one_mib, (reserve_bytes_ + one_mib - 1) / one_mib, " MB");
  if (has_less_than(space.free_inodes, reserve_inodes(space)))
    return full(*space.free_inodes, reserve_inodes(space), " inodes");
  return std::nullopt;
}

std::uint64_t resource_watch::ballast_file_bytes() const {
  return std::min(reserve_bytes_ / 2, 128 * one_mib) / ballast_files_max;
}

std::filesystem::path resource_watch::ballast_file(std::uint64_t number) const {
  return data_ / "ballast" / std::to_string(number);
}

/// Allocates blocks beyond the end of each file. The files keep a length of zero, so that a backup
/// does not copy those blocks.
void resource_watch::fill_ballast() {
  for (; can_allocate_ && ballast_files_ < ballast_files_max; ++ballast_files_) {
    const auto file = ballast_file(ballast_files_);
    if (ballast_files_ == 0)
      ::mkdir(file.parent_path().c_str(), S_IRWXU);
    const auto descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (descriptor < 0)
      return;
    const auto failed = ::fallocate(descriptor, FALLOC_FL_KEEP_SIZE, 0,
                                    static_cast<off_t>(ballast_file_bytes()))
                        != 0;
    // Any other error means that the file system cannot do this, so do not try again.
    can_allocate_ = !failed || errno == ENOSPC || errno == EINTR;
    ::close(descriptor);
    if (failed) {
      ::unlink(file.c_str());
      return;
    }
  }
}

void resource_watch::drop_ballast(std::uint64_t files_kept) {
  while (ballast_files_ > files_kept)
    ::unlink(ballast_file(--ballast_files_).c_str());
}

} // namespace tutti::actors
