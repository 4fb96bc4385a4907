#pragma once

#include "runtime/base/error.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// JSON Web Tokens, signed with RSA or elliptic curves. Shared secrets and `alg: none` are refused.
namespace tutti::auth {

/// A public key, or a key pair. Copies share it; any thread may use it.
class jwt_key {
public:
  /// A new pair for ES256, with a random id.
  static result<jwt_key> generate();
  /// The same for RS256, which all OpenID Connect clients support.
  static result<jwt_key> generate_rsa();
  static result<jwt_key> from_jwk(std::string_view json);

  /// Its `kid`; may be empty.
  std::string id() const;
  /// JSON, for `from_jwk`.
  std::string private_jwk() const;
  std::string public_jwk() const;

  /// @pre it is a pair that `generate` or `generate_rsa` made
  result<std::string> sign(const boost::json::object& claims) const;
  bool has_signed(std::string_view token) const;

private:
  explicit jwt_key(void* owned);

  static result<jwt_key> with_random_id(void* owned);

  std::shared_ptr<void> key_;
};

/// The signing keys of a JWKS; keys of other kinds are skipped.
result<std::vector<jwt_key>> read_jwks(std::string_view json);

/// The public keys as a JWKS.
std::string write_jwks(const std::vector<jwt_key>& keys);

/// What a token says of itself: good only for choosing the keys to verify it with.
struct unverified_jwt {
  std::string key_id{};
  std::string issuer{};
  boost::json::object claims{};
  std::string type{}; ///< `typ` of the header
};

result<unverified_jwt> peek_jwt(std::string_view token);

struct jwt_demands {
  std::string issuer{};
  /// `aud` must name one of these. Empty: any.
  std::vector<std::string> audiences{};
  std::int64_t now_ms = 0;
  /// By how much the clock of the issuer may differ.
  std::int64_t skew_ms = 0;
};

/// Checks signature, `iss`, `aud`, `exp` (required) and `nbf`, and gives the claims.
/// `ec::not_found` if none of the keys signed it, else `ec::bad_request`.
result<boost::json::object> verify_jwt(std::string_view token, const std::vector<jwt_key>& keys,
                                       const jwt_demands& demands);

/// None if the text is no JSON object.
std::optional<boost::json::object> read_object(std::string_view json);

/// Empty if the member is absent or no text.
std::string text_claim(const boost::json::object& claims, std::string_view name);

/// A member that is a text or a list of texts.
std::vector<std::string> list_claim(const boost::json::object& claims, std::string_view name);

/// A member in seconds, as milliseconds; 0 if it is absent or no positive number.
std::int64_t time_claim_ms(const boost::json::object& claims, std::string_view name);

} // namespace tutti::auth
