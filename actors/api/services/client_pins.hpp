#pragma once

#include "actors/api/services/client_authority.hpp"

/// Which certificates of a former CA stay valid. Whoever has the former key can issue any number,
/// so after the overlap only those count that the cluster has pinned: it has issued them to a
/// service, or has seen them on a connection that it had admitted.
namespace tutti::actors {

/// The key is `CLIENT/FINGERPRINT`, and the value the pin's end, in decimal ms since the epoch.
inline constexpr auto client_pins_table = "client-certificates";

struct client_certificate {
  std::string client_id{};
  std::string fingerprint{};
  std::int64_t end_ms = 0;
  std::uint64_t generation = 0; ///< of its CA
};

struct client_trust {
  client_authority authority{};
  record_table_ptr pins{};

  /// Fails unless the current CA or a former one has issued `pem`.
  result<client_certificate> describe(std::string_view pem) const;

  bool admits(const client_certificate& certificate, std::int64_t now) const;

  /// Pins the certificate of a service until it ends. Of the client's other pins, `kept_max` stay.
  std::vector<engine::record_change> pin_issued(const client_certificate& certificate,
                                                std::size_t kept_max, std::int64_t now) const;

  /// Pins the certificates of former CAs that are in use. Empty if there is nothing to write.
  std::vector<engine::record_change>
  pin_connected(const std::vector<client_certificate>& certificates, std::int64_t now) const;
};

} // namespace tutti::actors
