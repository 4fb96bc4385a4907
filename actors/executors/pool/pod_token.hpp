#pragma once

#include "actors/transport/peer/trust.hpp"

#include <string>
#include <string_view>

/// The credential of an executor pod. Nothing of it is stored: its secret is a MAC of the digest of
/// its grant, and the certificate that it is exchanged for names that digest.
namespace tutti::actors {

struct pod_token {
  link::join_token join{}; ///< the secret is `CLIENT-ID.MAC`
  std::string grant{};     ///< an encoded `engine::pod_grant`
};

/// What the certificate of the pod with this grant names.
std::string pod_client_id(std::string_view grant);

/// For a client ID, or the secret of a token.
bool is_pod_client(std::string_view text);

std::string pod_token_text(const pod_token& token);
result<pod_token> parse_pod_token(std::string_view text);

} // namespace tutti::actors
