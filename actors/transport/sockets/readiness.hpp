#pragma once

#include "runtime/base/error.hpp"

namespace tutti::net {

/// Tells the service manager at `$NOTIFY_SOCKET`, if there is one, that the start is over.
status tell_readiness();

} // namespace tutti::net
