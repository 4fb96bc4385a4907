#include "actors/transport/peer/local_account.hpp"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <fstream>
#include <iomanip>
#include <sstream>

// Both ends of a loopback connection are sockets of one kernel, which reports the owner of the
// socket that has given addresses and ports. Three of its results must not be trusted:
//
// - A socket that its process has closed can be reported as root's. It has no inode.
// - If no connection matches, the kernel reports a socket that listens on the client's port.
// - After a reset, another account's new connection can have the same ports. Our end is then no
//   longer connected, so that is checked after the lookup.
namespace tutti::link {

namespace {

/// In network byte order. An IPv4 address has only the first word, also if it was mapped to IPv6.
struct socket_end {
  bool is_ipv4 = true;
  std::array<std::uint32_t, 4> address{};
  std::uint16_t port = 0;
};

/// `query` is `getsockname` or `getpeername`.
template <class Query>
std::optional<socket_end> read_socket_end(int descriptor, Query query) {
  sockaddr_in6 v6{};
  socklen_t size = sizeof v6;
  if (query(descriptor, reinterpret_cast<sockaddr*>(&v6), &size) != 0)
    return std::nullopt;
  if (v6.sin6_family == AF_INET) {
    sockaddr_in v4{};
    std::memcpy(&v4, &v6, sizeof v4);
    return socket_end{.address = {v4.sin_addr.s_addr}, .port = v4.sin_port};
  }
  if (v6.sin6_family != AF_INET6)
    return std::nullopt;
  socket_end end{.is_ipv4 = false, .port = v6.sin6_port};
  std::memcpy(end.address.data(), &v6.sin6_addr, sizeof v6.sin6_addr);
  if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr))
    return socket_end{.address = {end.address[3]}, .port = end.port};
  return end;
}

/// None if the kernel has no `sock_diag`, or no such socket.
std::optional<inet_diag_msg> query_sock_diag(const socket_end& client, const socket_end& server) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};

  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = client.is_ipv4 ? AF_INET : AF_INET6;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = ~0U;
  auto& id = request.body.id;
  id.idiag_sport = client.port;
  id.idiag_dport = server.port;
  std::memcpy(id.idiag_src, client.address.data(), sizeof id.idiag_src);
  std::memcpy(id.idiag_dst, server.address.data(), sizeof id.idiag_dst);
  // The index of `lo`, so that a client which is bound to that device matches too.
  id.idiag_if = 1;
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};

  const int kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (kernel < 0)
    return std::nullopt;
  // The kernel replies during `send`. Only root can send to a socket of this protocol.
  const auto is_complete = ::send(kernel, &request, sizeof request, 0) > 0
                           && ::recv(kernel, &reply, sizeof reply, MSG_DONTWAIT)
                                == static_cast<ssize_t>(sizeof reply);
  ::close(kernel);
  if (!is_complete || reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return std::nullopt;
  return reply.body;
}

/// As `/proc/net/tcp` prints an end, or `/proc/net/tcp6`.
std::string proc_net_text(const socket_end& end, bool in_ipv6_table) {
  const auto words = end.is_ipv4 && in_ipv6_table
                       ? std::array<std::uint32_t, 4>{0, 0, htonl(0xFFFF), end.address[0]}
                       : end.address;
  std::ostringstream text;
  text << std::hex << std::uppercase << std::setfill('0');
  for (std::size_t i = 0; i < (in_ipv6_table ? words.size() : 1); ++i)
    text << std::setw(8) << words.at(i);
  text << ':' << std::setw(4) << ntohs(end.port);
  return text.str();
}

std::optional<std::uint32_t> owner_in_proc_table(const socket_end& client, const socket_end& server,
                                                 bool in_ipv6_table) {
  const auto ends = ": " + proc_net_text(client, in_ipv6_table) + " "
                    + proc_net_text(server, in_ipv6_table) + " ";
  std::ifstream table{in_ipv6_table ? "/proc/self/net/tcp6" : "/proc/self/net/tcp"};
  for (std::string line; std::getline(table, line);) {
    const auto at = line.find(ends);
    if (at == std::string::npos)
      continue;
    std::istringstream columns{line.substr(at + ends.size())};
    std::string skipped;
    std::uint32_t uid = 0;
    std::uint64_t inode = 0;
    // The state, queues, timer and retransmits come before the owner, and a timeout after it.
    if (columns >> skipped >> skipped >> skipped >> skipped >> uid >> skipped >> inode
        && inode != 0)
      return uid;
  }
  return std::nullopt;
}

std::optional<std::uint32_t> owner_in_proc(const socket_end& client, const socket_end& server) {
  const auto uid = client.is_ipv4 ? owner_in_proc_table(client, server, false) : std::nullopt;
  return uid ? uid : owner_in_proc_table(client, server, true);
}

std::optional<std::uint32_t> owner_in_kernel(const socket_end& client, const socket_end& server) {
  const auto found = query_sock_diag(client, server);
  if (!found)
    return owner_in_proc(client, server);
  if (found->idiag_inode == 0 || found->id.idiag_dport != server.port)
    return std::nullopt;
  return found->idiag_uid;
}

template <class Lookup>
std::optional<std::uint32_t> owner_of_other_end(int descriptor, Lookup lookup) {
  const auto client = read_socket_end(descriptor, ::getpeername);
  const auto server = read_socket_end(descriptor, ::getsockname);
  if (!client || !server)
    return std::nullopt;
  const std::optional<std::uint32_t> uid = lookup(*client, *server);
  return read_socket_end(descriptor, ::getpeername) ? uid : std::nullopt;
}

} // namespace

std::optional<std::uint32_t> loopback_peer_uid(int descriptor) {
  return owner_of_other_end(descriptor, owner_in_kernel);
}

std::optional<std::uint32_t> loopback_peer_uid_in_proc(int descriptor) {
  return owner_of_other_end(descriptor, owner_in_proc);
}

bool is_own_account_or_root(std::optional<std::uint32_t> uid) {
  return uid == 0U || uid == ::geteuid();
}

std::string own_account_name() {
  std::array<char, 4096> buffer{};
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(::geteuid(), &entry, buffer.data(), buffer.size(), &found);
  return found ? found->pw_name : "uid-" + std::to_string(::geteuid());
}

} // namespace tutti::link
