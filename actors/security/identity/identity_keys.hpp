#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// The keys with which one node signs identity tokens. Other systems cache the public keys, so a
/// key is published for a whole period before it signs, and until its last token has expired.
namespace tutti::actors {

/// Stored.
struct retired_identity_key {
  std::string public_jwk{};
  std::int64_t expire_time = 0;

  template <class Self = retired_identity_key>
  static constexpr auto fields() {
    return field_list(model::field(1, "public_jwk", &Self::public_jwk),
                      model::field(2, "expire_time", &Self::expire_time));
  }
};

/// Stored, in a file of the node.
struct identity_keys {
  std::string current{}; ///< a private JWK; empty before the first rotation
  std::string next{};
  std::int64_t rotate_time = 0;
  std::int64_t lifetime_ms = 0; ///< the longest that a token of `current` may have
  std::vector<retired_identity_key> retired{};

  template <class Self = identity_keys>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "current", &Self::current), field(2, "next", &Self::next),
                      field(3, "rotate_time", &Self::rotate_time),
                      field(4, "lifetime_ms", &Self::lifetime_ms),
                      field(5, "retired", &Self::retired));
  }
};

/// Drops expired keys, and rotates if that is due. Returns whether anything has changed.
result<bool> renew_identity_keys(identity_keys& keys, std::int64_t now, std::int64_t rotation_ms,
                                 std::int64_t lifetime_ms);

result<std::string> identity_jwks(const identity_keys& keys);

} // namespace tutti::actors
