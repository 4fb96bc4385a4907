#include "actors/executors/process/run_folder.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace tutti::worker {

namespace {

bool may_pass(int number) {
  return number == EMFILE || number == ENFILE || number == ENOMEM || number == ENOBUFS
         || number == EAGAIN || number == EINTR || number == EIO || number == ESTALE
         || number == ETIMEDOUT;
}

/// O_NOFOLLOW looks only at the last part of a path. @pre `name` has at most two parts
unique_fd open_without_links(int folder, const char* name) {
  constexpr int flags = O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
  const auto* slash = std::strchr(name, '/');
  if (!slash)
    return unique_fd{::openat(folder, name, flags)};
  const unique_fd inner{::openat(folder, std::string{name, slash}.c_str(), flags | O_DIRECTORY)};
  return unique_fd{inner ? ::openat(inner.get(), slash + 1, flags) : -1};
}

} // namespace

error io_error(std::string what, int number) {
  // strerror is not thread-safe; this one gives constant strings.
  const auto* text = ::strerrordesc_np(number);
  what += ": ";
  what += text ? text : "unknown error";
  if (number == ENOSPC || number == EDQUOT)
    return {ec::disk_full, std::move(what), {}};
  return {may_pass(number) ? ec::unavailable : ec::io, std::move(what), {}};
}

bool write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto n = ::write(fd, bytes.data(), bytes.size());
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0)
      return false;
    bytes.remove_prefix(static_cast<std::size_t>(n));
  }
  return true;
}

result<std::vector<std::string>> names_in(int folder, std::size_t count_max) {
  std::vector<std::string> names;
  alignas(dirent64) std::array<char, 4096> bytes{};
  ::lseek(folder, 0, SEEK_SET);
  while (names.size() < count_max) {
    const auto size = ::getdents64(folder, bytes.data(), bytes.size() - sizeof(dirent64));
    if (size < 0)
      return io_error("cannot list a folder", errno);
    if (size == 0)
      break;
    for (ssize_t at = 0; at < size && names.size() < count_max;) {
      const auto* entry = reinterpret_cast<const dirent64*>(bytes.data() + at);
      at += entry->d_reclen;
      if (const std::string_view name{entry->d_name}; name != "." && name != "..")
        names.emplace_back(name);
    }
  }
  return names;
}

result<run_folder> run_folder::open(const std::string& path) {
  unique_fd fd{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)};
  if (!fd && errno == ENOENT)
    return error{ec::not_found, "run folder " + path + " does not exist", {}};
  if (!fd)
    return io_error("cannot open run folder " + path, errno);
  return run_folder{std::move(fd), path};
}

result<run_folder> run_folder::create(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)
    return io_error("cannot make run folder " + path, errno);
  return open(path);
}

bool run_folder::has(const char* name) const {
  struct stat info {};

  return ::fstatat(fd(), name, &info, AT_SYMLINK_NOFOLLOW) == 0;
}

bool run_folder::lacks(const char* name) const {
  return !has(name) && errno == ENOENT;
}

result<std::string> run_folder::read(const char* name, std::size_t max_bytes) const {
  const auto where = path_ + "/" + name;
  const auto file = open_without_links(fd(), name);
  if (!file && errno == ENOENT)
    return error{ec::not_found, where + " does not exist", {}};
  if (!file)
    return io_error("cannot open " + where, errno);

  struct stat info {};

  if (::fstat(file.get(), &info) != 0)
    return io_error("cannot stat " + where, errno);
  if (!S_ISREG(info.st_mode))
    return error{ec::bad_request, where + " is not a regular file", {}};
  if (static_cast<std::size_t>(info.st_size) > max_bytes)
    return error{ec::too_large,
                 where + " has " + std::to_string(info.st_size) + " bytes, at most "
                   + std::to_string(max_bytes) + " are allowed",
                 {}};
  std::string bytes(static_cast<std::size_t>(info.st_size), '\0');
  std::size_t got = 0;
  while (got < bytes.size()) {
    const auto n = ::read(file.get(), bytes.data() + got, bytes.size() - got);
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0)
      return io_error("cannot read " + where, errno);
    if (n == 0)
      break;
    got += static_cast<std::size_t>(n);
  }
  bytes.resize(got);
  return bytes;
}

status run_folder::write(const char* name, std::string_view bytes, durable how) const {
  const auto fresh = std::string{name} + ".new";
  if (auto filled = fill(fresh.c_str(), bytes, how); !filled)
    return filled;
  if (auto renamed = rename(fresh.c_str(), name); !renamed || how == durable::no)
    return renamed;
  return sync(".");
}

status run_folder::fill(const char* name, std::string_view bytes, durable how) const {
  const auto where = path_ + "/" + name;
  // With O_TRUNC, ext4 would send the new content to the disk as soon as the file is closed.
  const unique_fd file{::openat(fd(), name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!file)
    return io_error("cannot make " + where, errno);
  const auto size = static_cast<off_t>(bytes.size());
  if (!write_all(file.get(), bytes)
      || (::lseek(file.get(), 0, SEEK_END) != size && ::ftruncate(file.get(), size) != 0))
    return io_error("cannot write " + where, errno);
  if (how == durable::yes && ::fsync(file.get()) != 0)
    return io_error("cannot sync " + where, errno);
  return unit{};
}

status run_folder::rename(const char* from, const char* to) const {
  if (::renameat(fd(), from, fd(), to) != 0)
    return io_error("cannot rename " + path_ + "/" + from, errno);
  return unit{};
}

status run_folder::sync(const char* name) const {
  const unique_fd folder{::openat(fd(), name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!folder || ::fsync(folder.get()) != 0)
    return io_error("cannot sync " + path_ + "/" + name, errno);
  return unit{};
}

status run_folder::make_folder(const char* name) const {
  if (::mkdirat(fd(), name, 0700) != 0 && errno != EEXIST)
    return io_error("cannot make folder " + path_ + "/" + name, errno);
  return unit{};
}

result<unique_fd> run_folder::lock() const {
  unique_fd file{::openat(fd(), file_name::lock, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!file)
    return io_error("cannot open " + path_ + "/" + file_name::lock, errno);
  if (::flock(file.get(), LOCK_EX | LOCK_NB) == 0)
    return file;
  if (errno == EWOULDBLOCK)
    return error{ec::conflict, "run folder " + path_ + " has a living supervisor", {}};
  return io_error("cannot lock " + path_ + "/" + file_name::lock, errno);
}

} // namespace tutti::worker
