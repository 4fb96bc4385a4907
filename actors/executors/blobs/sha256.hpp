#pragma once

#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;

namespace tutti::blobs {

/// Computes a SHA-256 digest piece by piece.
class sha256_hasher {
public:
  sha256_hasher();

  void add(std::string_view bytes);

  /// The digest in lower-case hexadecimal. Call it once.
  std::string finish();

private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

std::string sha256_hex(std::string_view bytes);

} // namespace tutti::blobs
