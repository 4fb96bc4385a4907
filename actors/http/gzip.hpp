#pragma once

#include "actors/http/message.hpp"

namespace tutti::http {

/// Gives a large answer an `ETag`, and compresses it if the client allows that. A client that has
/// this version already gets 304.
response tagged_and_compressed(const request& asked, response answer);

} // namespace tutti::http
