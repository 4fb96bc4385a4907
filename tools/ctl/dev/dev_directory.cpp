#include "tools/ctl/dev/dev_directory.hpp"

#include "actors/executors/files/file_system.hpp"
#include "actors/transport/peer/durable_file.hpp"
#include "runtime/base/md5.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>

namespace tutti::ctl {

namespace {

/// The path of the directory may be too long for an address.
worker::unique_fd open_dev_socket(const std::filesystem::path& directory,
                                  int (*attach)(int, const sockaddr*, socklen_t)) {
  const worker::unique_fd parent{::open(directory.c_str(), O_PATH | O_CLOEXEC)};
  if (!parent)
    return {};
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  ("/proc/self/fd/" + std::to_string(parent.get()) + "/socket")
    .copy(std::data(address.sun_path), sizeof address.sun_path - 1);
  worker::unique_fd socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (attach(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    socket.reset();
  return socket;
}

error dev_state_error(const std::filesystem::path& state) {
  const auto cause = std::generic_category().message(errno);
  return {ec::io, "cannot use the directory '" + state.string() + "': " + cause};
}

} // namespace

dev_directory::dev_directory(const config::environment& variables,
                             std::filesystem::path canonical_root)
  : root(std::move(canonical_root)) {
  if (const auto base = user_state_directory(variables); !base.empty())
    state = base / "dev" / md5_hex(root.native()).substr(0, 16);
}

result<worker::unique_fd> dev_directory::lock() const {
  if (state.empty())
    return bad_request("cannot store the server's data: neither HOME nor XDG_STATE_HOME is set");
  TUTTI_TRY(actors::make_durable_folder(state));
  worker::unique_fd file{::open((state / "lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (file && ::flock(file.get(), LOCK_EX | LOCK_NB) == 0)
    return file;
  if (errno != EWOULDBLOCK)
    return dev_state_error(state);
  const auto url = text_of(read_dev_file(server_file()), "url");
  return error{ec::conflict, "'tutti dev' is already running for " + root.string()
                               + (url.empty() ? "" : ", at " + url)};
}

result<worker::unique_fd> dev_directory::listen() const {
  ::unlink((state / "socket").c_str());
  auto socket = open_dev_socket(state, ::bind);
  if (!socket || ::listen(socket.get(), SOMAXCONN) != 0)
    return dev_state_error(state);
  return socket;
}

worker::unique_fd dev_directory::connect() const {
  return open_dev_socket(state, ::connect);
}

std::filesystem::path dev_state_at_url(const config::environment& variables,
                                       const std::string& url) {
  const auto base = user_state_directory(variables);
  std::error_code failure;
  for (std::filesystem::directory_iterator entry{base / "dev", failure}, end;
       !base.empty() && !failure && entry != end; entry.increment(failure))
    if (text_of(read_dev_file(entry->path() / "server.json"), "url") == url
        && open_dev_socket(entry->path(), ::connect))
      return entry->path();
  return {};
}

std::filesystem::path user_state_directory(const config::environment& variables) {
  std::filesystem::path base = variables("XDG_STATE_HOME").value_or("");
  if (!base.is_absolute())
    base = std::filesystem::path{variables("HOME").value_or("")} / ".local/state";
  return base.is_absolute() ? base / "tutti" : "";
}

std::filesystem::path use_expiring_entry(std::filesystem::path path) {
  const auto now = std::filesystem::file_time_type::clock::now();
  std::error_code failure;
  std::filesystem::last_write_time(path, now, failure);
  if (!failure)
    return path;
  for (std::filesystem::directory_iterator entry{path.parent_path(), failure}, end;
       !failure && entry != end; entry.increment(failure))
    if (std::error_code unknown;
        entry->last_write_time(unknown) < now - std::chrono::days{30} && !unknown)
      std::filesystem::remove_all(entry->path(), unknown);
  return path;
}

json_value read_dev_file(const std::filesystem::path& file) {
  const auto text = files::read_small_file(file, std::size_t{16} << 20U);
  auto value = text ? read_json(*text) : text.error();
  return value ? *std::move(value) : json_value{};
}

} // namespace tutti::ctl
