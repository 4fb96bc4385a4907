#include "actors/transport/sockets/readiness.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <string>
#include <system_error>

namespace tutti::net {

status tell_readiness() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const auto* variable = std::getenv("NOTIFY_SOCKET");
  const std::string name = variable ? variable : "";
  if (name.empty())
    return unit{};
  const auto failure = [&](int number) {
    return error{ec::io, "cannot write to NOTIFY_SOCKET " + name + ": "
                           + std::generic_category().message(number)};
  };
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (name.size() >= sizeof address.sun_path)
    return failure(ENAMETOOLONG);
  name.copy(address.sun_path, name.size());
  // An abstract socket.
  if (name.starts_with('@'))
    address.sun_path[0] = '\0';
  const auto fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return failure(errno);
  const std::string words = "READY=1";
  const auto sent = ::sendto(fd, words.data(), words.size(), MSG_NOSIGNAL,
                             reinterpret_cast<const sockaddr*>(&address),
                             static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size()));
  const auto number = errno;
  ::close(fd);
  if (sent < 0)
    return failure(number);
  return unit{};
}

} // namespace tutti::net
