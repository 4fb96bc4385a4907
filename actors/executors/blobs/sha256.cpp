#include "actors/executors/blobs/sha256.hpp"

#include "runtime/base/invariant.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>

namespace tutti::blobs {

sha256_hasher::sha256_hasher() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  const auto started = context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
  invariant(started, "OpenSSL provides SHA-256");
}

void sha256_hasher::add(std::string_view bytes) {
  EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size());
}

std::string sha256_hasher::finish() {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  EVP_DigestFinal_ex(context_.get(), digest.data(), nullptr);
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

std::string sha256_hex(std::string_view bytes) {
  sha256_hasher hasher;
  hasher.add(bytes);
  return hasher.finish();
}

} // namespace tutti::blobs
