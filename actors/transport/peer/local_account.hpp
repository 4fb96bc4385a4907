#pragma once

#include <cstdint>
#include <optional>
#include <string>

/// Which account of this machine is at the other end of a TCP connection.
namespace tutti::link {

/// The user ID of the account that opened the other end of `descriptor`. None if that end is not on
/// this machine, or if its process has closed it already.
std::optional<std::uint32_t> loopback_peer_uid(int descriptor);

/// The same from `/proc/net`, which `loopback_peer_uid` reads if the kernel has no `sock_diag`.
std::optional<std::uint32_t> loopback_peer_uid_in_proc(int descriptor);

/// Whether `uid` is the account of this process, or root.
bool is_own_account_or_root(std::optional<std::uint32_t> uid);

/// The name of this process's account, or `uid-N`. It may wait for a directory service.
std::string own_account_name();

} // namespace tutti::link
