#include "actors/executors/process/kernel_files.hpp"

#include "actors/executors/process/run_folder.hpp"

#include <fcntl.h>
#include <sys/mman.h>

#include <array>
#include <cerrno>

namespace tutti::worker {

std::string read_kernel_file(const std::string& path) {
  const unique_fd file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  return read_open_file(file.get());
}

status write_kernel_file(const std::string& path, std::string_view text) {
  const unique_fd file{::open(path.c_str(), O_WRONLY | O_CLOEXEC)};
  if (!file || !write_all(file.get(), text))
    return io_error("cannot write " + path, errno);
  return unit{};
}

result<unique_fd> make_memory_file(std::string_view bytes) {
  unique_fd file{::memfd_create("tutti", MFD_CLOEXEC)};
  if (!file || !write_all(file.get(), bytes))
    return io_error("cannot make a file in memory", errno);
  return file;
}

std::string read_open_file(int fd) {
  constexpr std::size_t bytes_max = 64 << 20;
  std::string text;
  std::array<char, 4096> piece{};
  while (text.size() < bytes_max) {
    const auto n = ::pread(fd, piece.data(), piece.size(), static_cast<off_t>(text.size()));
    if (n <= 0)
      break;
    text.append(piece.data(), static_cast<std::size_t>(n));
  }
  return text;
}

} // namespace tutti::worker
