#include "actors/executors/blobs/sha256.hpp"
#include "actors/executors/process/blob_digest.hpp"

#include <doctest/doctest.h>

TEST_CASE("the supervisor's digest equals that of OpenSSL for each length of the padding") {
  for (std::string bytes; bytes.size() < 200; bytes += static_cast<char>(bytes.size() * 37))
    CHECK(tutti::worker::blob_digest(bytes) == tutti::blobs::sha256_hex(bytes));
}
