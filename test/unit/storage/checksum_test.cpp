#include "storage/journal/checksum.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>

using namespace tutti;

TEST_CASE("the checksum is CRC-32C at every length") {
  CHECK(storage::crc32c("123456789") == 0xE3069283U);
  std::mt19937 random{1};
  std::string bytes;
  auto bitwise = ~std::uint32_t{0};
  while (bytes.size() < 200) {
    CHECK(storage::crc32c(bytes) == ~bitwise);
    CHECK(storage::portable_crc32c(bytes) == ~bitwise);
    bytes += static_cast<char>(random());
    bitwise ^= static_cast<unsigned char>(bytes.back());
    for (auto bit = 0; bit < 8; ++bit)
      bitwise = (bitwise >> 1U) ^ ((bitwise & 1U) != 0 ? 0x82F63B78U : 0U);
  }
}
