#include "actors/security/authentication/crypto.hpp"

#include "runtime/base/base64.hpp"
#include "runtime/base/invariant.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <algorithm>
#include <vector>

namespace tutti::auth {

std::string random_hex(std::size_t bytes) {
  std::vector<unsigned char> drawn(bytes);
  const auto done = RAND_bytes(drawn.data(), static_cast<int>(bytes));
  invariant(done == 1, "the system gives random bytes");
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  for (const auto byte : drawn)
    out += {digits[byte >> 4U], digits[byte & 15U]};
  return out;
}

std::string sha256_text(std::string_view bytes) {
  // Looking the algorithm up takes longer than hashing a token.
  static const auto* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::string hash(32, '\0');
  const auto done = EVP_Digest(bytes.data(), bytes.size(),
                               reinterpret_cast<unsigned char*>(hash.data()), nullptr, algorithm,
                               nullptr);
  invariant(done == 1, "OpenSSL has SHA-256");
  auto text = to_base64(hash);
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  std::erase(text, '=');
  return text;
}

bool same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

} // namespace tutti::auth
