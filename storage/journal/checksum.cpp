#include "storage/journal/checksum.hpp"

#include <array>

namespace tutti::storage {

namespace {

using crc_table = std::array<std::uint32_t, 256>;

constexpr crc_table make_table() {
  crc_table table{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    auto crc = byte;
    for (auto bit = 0; bit < 8; ++bit)
      crc = (crc >> 1) ^ ((crc & 1U) != 0 ? 0x82F63B78U : 0U);
    table[byte] = crc;
  }
  return table;
}

constexpr std::size_t crc_stride = 8;

/// Table `n` gives the effect of a byte that `n` more bytes follow ("slicing by 8").
constexpr std::array<crc_table, crc_stride> make_crc_tables() {
  std::array<crc_table, crc_stride> tables{make_table()};
  for (std::size_t n = 1; n < crc_stride; ++n)
    for (std::size_t byte = 0; byte < 256; ++byte)
      tables[n][byte] = (tables[n - 1][byte] >> 8) ^ tables[0][tables[n - 1][byte] & 0xFFU];
  return tables;
}

constexpr auto crc_tables = make_crc_tables();

} // namespace

std::uint32_t crc32c(std::string_view bytes) {
  auto crc = ~std::uint32_t{0};
  for (; bytes.size() >= crc_stride; bytes.remove_prefix(crc_stride)) {
    const auto term = [&](std::size_t at, std::uint32_t carried) {
      const auto byte = (static_cast<unsigned char>(bytes[at]) ^ carried) & 0xFFU;
      return crc_tables[crc_stride - 1 - at][byte];
    };
    crc = term(0, crc) ^ term(1, crc >> 8) ^ term(2, crc >> 16) ^ term(3, crc >> 24) ^ term(4, 0)
          ^ term(5, 0) ^ term(6, 0) ^ term(7, 0);
  }
  for (auto c : bytes)
    crc = (crc >> 8) ^ crc_tables[0][(crc ^ static_cast<unsigned char>(c)) & 0xFFU];
  return ~crc;
}

} // namespace tutti::storage
