#pragma once

#include <sys/socket.h>

namespace tutti::remote {

/// Whether an address is one of this machine, link-local, or where a cloud hands out keys. So is
/// one that is neither IPv4 nor IPv6. `address` is the head of the structure of its family.
bool is_near_address(const sockaddr& address);

} // namespace tutti::remote
