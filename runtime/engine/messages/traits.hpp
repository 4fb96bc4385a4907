#pragma once

#include <cstdint>
#include <string_view>

namespace tutti::engine {

/// What each alternative of `message` declares about itself, as its static member `traits`.
struct message_traits {
  /// For logs, metrics and the admin shell.
  std::string_view name;
  /// The oldest protocol that can decode the message. Its content may require a newer one.
  std::uint64_t protocol;
  /// Whether a request with an unknown outcome may be sent again. A message for which this depends
  /// on the content defines `bool is_idempotent() const` instead.
  bool idempotent = false;
};

} // namespace tutti::engine
