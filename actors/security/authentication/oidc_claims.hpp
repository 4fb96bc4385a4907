#pragma once

#include "config/options/login_options.hpp"
#include "runtime/access/identity.hpp"

#include <boost/json/object.hpp>

#include <string>
#include <string_view>
#include <vector>

/// Which accounts of an issuer may log in, and as whom.
namespace tutti::auth {

/// The claim must be one of the values, or be a list that contains one.
struct required_claim {
  std::string name{};
  std::vector<std::string> values{};
};

/// Reads the option `oidc-required-claims`.
result<std::vector<required_claim>> parse_required_claims(std::string_view text);

/// The claims of a verified token, and those of the userinfo endpoint for what the token lacks.
struct claim_sources {
  boost::json::object token{};
  boost::json::object userinfo{};
};

class claim_policy {
public:
  /// @pre `parse_required_claims` accepts the option
  explicit claim_policy(config::login_options options);

  /// Whether the token lacks a claim that `identify` reads.
  bool needs_userinfo(const boost::json::object& token) const;

  /// Fails if the account may not log in.
  result<access::identity> identify(const claim_sources& claims) const;

private:
  bool relies_on_email() const;
  status check_email(const claim_sources& claims) const;

  config::login_options options_;
  std::vector<required_claim> required_;
};

/// Rejects JWTs that the issuer signs for other purposes, such as logout tokens (RFC 8725, 3.11).
status check_token_type(std::string_view type, const boost::json::object& claims);

} // namespace tutti::auth
