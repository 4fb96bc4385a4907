#include "actors/executors/blobs/content_check.hpp"

#include "runtime/base/invariant.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>

namespace tutti::blobs {

namespace {

constexpr std::size_t checksum_key_bytes = 32;
constexpr std::size_t checksum_tag_bytes = 16;

const unsigned char* checksum_input(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

} // namespace

std::optional<keyed_checksum> keyed_checksum::create() {
  std::array<unsigned char, checksum_key_bytes + checksum_tag_bytes> blank{};
  if (RAND_bytes(blank.data(), checksum_key_bytes) != 1)
    return std::nullopt;
  return with_key_of(std::string{blank.begin(), blank.end()});
}

std::optional<keyed_checksum> keyed_checksum::with_key_of(std::string_view checksum) {
  if (checksum.size() != checksum_key_bytes + checksum_tag_bytes)
    return std::nullopt;
  const std::unique_ptr<EVP_MAC, void (*)(EVP_MAC*)> method{
    EVP_MAC_fetch(nullptr, "POLY1305", nullptr), EVP_MAC_free};
  keyed_checksum started;
  started.key_ = checksum.substr(0, checksum_key_bytes);
  started.context_ = {method ? EVP_MAC_CTX_new(method.get()) : nullptr, EVP_MAC_CTX_free};
  if (!started.context_
      || EVP_MAC_init(started.context_.get(), checksum_input(checksum), checksum_key_bytes, nullptr)
           != 1)
    return std::nullopt;
  return started;
}

void keyed_checksum::add(std::string_view bytes) {
  EVP_MAC_update(context_.get(), checksum_input(bytes), bytes.size());
}

std::string keyed_checksum::finish() {
  std::array<unsigned char, checksum_tag_bytes> tag{};
  std::size_t length = 0;
  const auto is_done = EVP_MAC_final(context_.get(), tag.data(), &length, tag.size()) == 1;
  invariant(is_done && length == tag.size(), "a started Poly1305 gives a tag");
  return key_ + std::string{tag.begin(), tag.end()};
}

} // namespace tutti::blobs
