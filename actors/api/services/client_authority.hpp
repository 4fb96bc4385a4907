#pragma once

#include "actors/shard/records/record_store.hpp"
#include "actors/transport/peer/trust.hpp"
#include "runtime/cluster/authority.hpp"

/// The CA of services, executors and pods. It is not that of the members, so no node of any release
/// takes a client for a member. The functions with a store may wait for other nodes.
namespace tutti::actors {

inline constexpr auto client_authority_name = "tutti-services";
inline constexpr std::int64_t client_authority_life_s = std::int64_t{30} * 365 * 86'400;
inline constexpr std::int64_t client_clock_skew_s = 86'400;
/// How often a port reads the CA.
inline constexpr std::chrono::milliseconds client_authority_poll{2'000};

struct client_authority {
  link::credential signer{};
  cluster::authority_history history{};
  std::int64_t version = 0; ///< of its records

  /// Whether the ports of all members have had the time to load this CA.
  bool is_settled(std::int64_t now) const;

  /// The generation and the certificate of the newest CA that all ports show. New tokens name it.
  std::pair<std::uint64_t, std::string> shown_by_all(std::int64_t now) const;

  /// Null unless a former CA has issued the certificate.
  const cluster::former_authority* former_issuer_of(std::string_view certificate) const;
};

link::validity client_validity(std::int64_t now, std::int64_t seconds);

/// None if nothing has needed it yet.
result<std::optional<client_authority>> find_client_authority(record_store& records);

/// Creates it on first use.
result<client_authority> open_client_authority(record_store& records, std::int64_t now);

/// Replaces the CA, unless it has reached `generation` already.
status rotate_client_authority(record_store& records, std::uint64_t generation,
                               std::int64_t overlap_ms, std::int64_t now);

} // namespace tutti::actors
