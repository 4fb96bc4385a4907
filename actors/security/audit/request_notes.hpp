#pragma once

#include "actors/http/message.hpp"

namespace tutti::http {

/// What a handler adds to the audit entry of its request, as names and compact JSON. Written before
/// the response is sent, by one thread at a time.
struct audit_notes {
  /// Recorded unless the request is rejected.
  name_values changes{};
  /// Recorded whatever becomes of the request.
  name_values side_effects{};
};

} // namespace tutti::http
