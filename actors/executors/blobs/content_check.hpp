#pragma once

#include "actors/executors/blobs/sha256.hpp"

#include <optional>

struct evp_mac_ctx_st;

namespace tutti::blobs {

/// Computes the checksum of a large blob: a random key, followed by the Poly1305 tag of the bytes.
/// Stored. It is several times as fast as SHA-256. The key is not in the blob store, so access to
/// the store does not suffice to forge a blob.
class keyed_checksum {
public:
  /// With a new key. Nothing if OpenSSL lacks the algorithm, as in FIPS mode.
  static std::optional<keyed_checksum> create();

  /// With the key of a finished checksum. Also nothing if that is empty.
  static std::optional<keyed_checksum> with_key_of(std::string_view checksum);

  void add(std::string_view bytes);

  /// Call it once.
  std::string finish();

private:
  std::string key_;
  std::unique_ptr<evp_mac_ctx_st, void (*)(evp_mac_ctx_st*)> context_{nullptr, nullptr};
};

/// Checks a whole blob in one pass: against its keyed checksum if possible, or else its digest.
class content_check {
public:
  content_check(const std::string& sha256, const std::string& checksum)
    : checksum_(keyed_checksum::with_key_of(checksum)),
      expected_(checksum_ ? checksum : sha256) {}

  void add(std::string_view bytes) { checksum_ ? checksum_->add(bytes) : digest_.add(bytes); }

  /// Call it once, after the last bytes.
  bool matches() { return (checksum_ ? checksum_->finish() : digest_.finish()) == expected_; }

private:
  std::optional<keyed_checksum> checksum_;
  sha256_hasher digest_;
  std::string expected_;
};

} // namespace tutti::blobs
