#include "storage/journal/checksum.hpp"

#include <array>
#include <cstring>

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

#ifdef __x86_64__
[[gnu::target("sse4.2")]] std::uint32_t hardware_crc32c(std::string_view bytes) {
  std::uint64_t wide = ~std::uint32_t{0};
  for (std::uint64_t word = 0; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
    std::memcpy(&word, bytes.data(), sizeof word);
    wide = __builtin_ia32_crc32di(wide, word);
  }
  auto crc = static_cast<std::uint32_t>(wide);
  for (const auto byte : bytes)
    crc = __builtin_ia32_crc32qi(crc, static_cast<unsigned char>(byte));
  return ~crc;
}
#endif

} // namespace

std::uint32_t crc32c(std::string_view bytes) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("sse4.2"))
    return hardware_crc32c(bytes);
#endif
  return portable_crc32c(bytes);
}

std::uint32_t portable_crc32c(std::string_view bytes) {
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
