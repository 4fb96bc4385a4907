#pragma once

#include "tools/ctl/verb.hpp"

namespace tutti::ctl {

/// `tutti client`: tokens for services that use the client library.
verb client_verb();

} // namespace tutti::ctl
