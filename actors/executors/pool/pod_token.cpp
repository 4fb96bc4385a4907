#include "actors/executors/pool/pod_token.hpp"

#include "actors/executors/blobs/sha256.hpp"
#include "runtime/base/base64.hpp"
#include "runtime/base/list_text.hpp"

namespace tutti::actors {

namespace {

constexpr std::string_view pod_client_prefix = "pod-";
/// The common name of a certificate has at most 64 characters.
constexpr std::size_t pod_digest_chars = 48;

} // namespace

std::string pod_client_id(std::string_view grant) {
  return std::string{pod_client_prefix} + blobs::sha256_hex(grant).substr(0, pod_digest_chars);
}

bool is_pod_client(std::string_view text) {
  return text.starts_with(pod_client_prefix);
}

std::string pod_token_text(const pod_token& token) {
  return token.join.secret + ":" + token.join.fingerprint + ":" + to_base64(token.grant);
}

result<pod_token> parse_pod_token(std::string_view text) {
  const auto parts = split_list(text, ':');
  auto grant = parts.size() == 3 ? from_base64(parts[2]) : std::nullopt;
  if (!grant || !parts[0].starts_with(pod_client_id(*grant) + "."))
    return bad_request("the token of the pod is missing or damaged");
  return pod_token{{parts[0], parts[1]}, std::move(*grant)};
}

} // namespace tutti::actors
