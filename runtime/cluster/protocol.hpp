#pragma once

#include <cstdint>

/// Releases side by side. What nodes write and say has a version, the protocol; a cluster uses the
/// newest one that all its members know, and then never an older one (decision 17).
///
/// Who adds a kind of message, a table or a member whose loss would matter raises `spoken.max`,
/// unless that was done since the last release, and uses the new form only where the protocol of
/// the cluster is so high.
namespace tutti::cluster {

struct protocol_range {
  std::uint64_t min = 1;
  std::uint64_t max = 1;

  bool operator==(const protocol_range&) const = default;
};

/// The protocols at which this release serves. Data of all older protocols still opens.
inline constexpr protocol_range spoken{7, 8};

/// That of the previous release, which a held upgrade keeps.
inline constexpr std::uint64_t previous_protocol = spoken.max - 1;

} // namespace tutti::cluster
