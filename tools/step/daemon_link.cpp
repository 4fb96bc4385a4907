#include "tools/step/daemon_link.hpp"

#include "actors/executors/process/run_folder.hpp"

#include <boost/json/parse.hpp>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

namespace tutti::step {

using worker::io_error;
using worker::unique_fd;

namespace {

constexpr std::size_t line_max_bytes = 64 << 10;

/// What it does not know, it does not hear: the daemon may be newer.
void take_line(std::string_view line, daemon_words& said) {
  namespace json = boost::json;
  boost::system::error_code failure;
  json::parse_options options;
  options.allow_invalid_utf8 = true;
  const auto value = json::parse({line.data(), line.size()}, failure, {}, options);
  if (failure || !value.is_object())
    return;
  const auto* op = value.get_object().if_contains("op");
  if (!op || !op->is_string())
    return;
  if (const auto* folder = value.get_object().if_contains("folder");
      op->get_string() == "run" && folder && folder->is_string())
    said = {.folder = folder->get_string().c_str()};
  if (op->get_string() == "alive")
    said.alive = true;
  if (op->get_string() == "end_session")
    said.ends_session = true;
  if (const auto* seq = value.get_object().if_contains("seq");
      op->get_string() == "confirm_external_id" && seq && seq->is_int64())
    said.confirmed_seq = std::max(said.confirmed_seq, seq->get_int64());
  if (op->get_string() != "terminate")
    return;
  const auto* grace = value.get_object().if_contains("grace_ms");
  said.terminate = grace && grace->is_int64() ? grace->get_int64() : -1;
}

/// As `recv`; a descriptor that comes along goes to `file`.
ssize_t receive_with_file(int socket, iovec bytes, unique_fd& file) {
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{nullptr, 0, &bytes, 1, control.data(), control.size(), 0};
  const auto n = ::recvmsg(socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  if (const auto* header = CMSG_FIRSTHDR(&message);
      n > 0 && header && header->cmsg_type == SCM_RIGHTS) {
    int fd = -1;
    std::memcpy(&fd, CMSG_DATA(header), sizeof fd);
    file.reset(fd);
  }
  return n;
}

} // namespace

status daemon_link::listen() {
  // The path is relative, since a socket's path must be short.
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::strncpy(address.sun_path, worker::file_name::ctl, sizeof address.sun_path - 1);
  ::unlink(worker::file_name::ctl);
  unique_fd fresh(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fresh)
    return io_error("cannot make a socket", errno);
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  if (::bind(fresh.get(), generic, sizeof address) != 0)
    return io_error("cannot bind the socket ctl", errno);
  if (::listen(fresh.get(), 8) != 0)
    return io_error("cannot listen on the socket ctl", errno);
  listener_ = std::move(fresh);
  return unit{};
}

bool daemon_link::accept_daemon() {
  unique_fd fresh{::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK)};
  if (!fresh)
    return false;
  peer_ = std::move(fresh);
  received_.clear();
  unsent_.clear();
  return true;
}

daemon_words daemon_link::receive() {
  daemon_words said;
  char piece[4096];
  for (;;) {
    const auto n = receive_with_file(peer_.get(), {piece, sizeof piece}, file_);
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0 && errno == EAGAIN)
      break;
    if (n <= 0) {
      peer_.reset();
      break;
    }
    received_.append(piece, static_cast<std::size_t>(n));
    for (auto end = received_.find('\n'); end != std::string::npos; end = received_.find('\n')) {
      take_line(std::string_view{received_}.substr(0, end), said);
      received_.erase(0, end + 1);
    }
    if (received_.size() > line_max_bytes) {
      peer_.reset();
      break;
    }
  }
  return said;
}

unique_fd daemon_link::await_file(daemon_words& said) {
  constexpr int patience_ms = 10'000;
  pollfd ready{peer_.get(), POLLIN, 0};
  while (!file_ && connected() && ::poll(&ready, 1, patience_ms) != 0)
    if (const auto more = receive(); more.terminate)
      said.terminate = more.terminate;
  return std::move(file_);
}

void daemon_link::send(std::string_view line) {
  if (!connected())
    return;
  unsent_ += line;
  unsent_ += '\n';
  push();
}

void daemon_link::flush(int timeout_ms) {
  while (connected() && !push()) {
    pollfd ready{peer_.get(), POLLOUT, 0};
    const auto n = ::poll(&ready, 1, timeout_ms);
    if (n == 0 || (n < 0 && errno != EINTR))
      return;
  }
}

void daemon_link::close_listener() {
  if (!listener_)
    return;
  listener_.reset();
  ::unlink(worker::file_name::ctl);
}

bool daemon_link::push() {
  while (!unsent_.empty()) {
    const auto n = ::send(peer_.get(), unsent_.data(), unsent_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0 && errno == EAGAIN)
      return false;
    if (n < 0) {
      peer_.reset();
      unsent_.clear();
      return true;
    }
    unsent_.erase(0, static_cast<std::size_t>(n));
  }
  return true;
}

} // namespace tutti::step
