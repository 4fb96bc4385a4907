#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// What a cluster keeps of the CAs that it has replaced. All types are stored: append fields only.
namespace tutti::cluster {

/// Tokens and absent members still verify the cluster after this many rotations.
inline constexpr std::size_t former_authorities_max = 16;

struct former_authority {
  std::uint64_t generation = 0;
  std::string certificate{};
  /// The key of its successor, signed by this CA.
  std::string cross_certificate{};
  /// Only for the CA of clients: the end of the overlap, and the key that checks tokens of pods.
  std::int64_t accepted_until_ms = 0;
  std::string key{};

  bool operator==(const former_authority&) const = default;

  template <class self = former_authority>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "generation", &self::generation),
                      field(2, "certificate", &self::certificate),
                      field(3, "cross_certificate", &self::cross_certificate),
                      field(4, "accepted_until_ms", &self::accepted_until_ms),
                      field(5, "key", &self::key));
  }
};

struct authority_history {
  std::uint64_t generation = 0; ///< of the current CA; the first one has 0
  std::int64_t rotate_ms = 0;
  std::vector<former_authority> former{}; ///< newest first

  bool operator==(const authority_history&) const = default;

  template <class self = authority_history>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "generation", &self::generation),
                      field(2, "rotate_ms", &self::rotate_ms), field(3, "former", &self::former));
  }
};

/// A certificate that may be on the disk of a member.
struct member_certificate {
  std::string fingerprint{};
  std::uint64_t generation = 0; ///< of the CA that issued it

  bool operator==(const member_certificate&) const = default;

  template <class self = member_certificate>
  static constexpr auto fields() {
    return field_list(model::field(1, "fingerprint", &self::fingerprint),
                      model::field(2, "generation", &self::generation));
  }
};

/// The history after a rotation. No earlier overlap outlasts that of `replaced`.
authority_history after_rotation(authority_history history, former_authority replaced,
                                 std::uint64_t generation, std::int64_t now_ms);

/// The certificates, as PEM, with which a peer that trusts a former CA verifies the current one.
std::string cross_chain_of(const authority_history& history);

} // namespace tutti::cluster
