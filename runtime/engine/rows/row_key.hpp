#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/rows/table_id.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace tutti::engine::rows {

/// Writes a key of rows.hpp part by part.
struct key_builder {
  std::string key;

  explicit key_builder(table_id id) {
    // Most keys fit, so that appending allocates once.
    key.reserve(79);
    key += id.bytes();
  }

  key_builder& text(std::string_view x) & {
    key += x;
    key += '\0';
    return *this;
  }

  key_builder& number(std::uint64_t x) & {
    std::array<char, 8> bytes{};
#pragma GCC unroll 8
    for (std::size_t i = 0; i < sizeof x; ++i)
      bytes[i] = static_cast<char>((x >> (56 - 8 * i)) & 0xFF);
    key.append(bytes.data(), bytes.size());
    return *this;
  }

  key_builder& number(std::int64_t x) & { return number(static_cast<std::uint64_t>(x)); }

  key_builder& shard(shard_no x) & {
    key += static_cast<char>(x >> 8);
    key += static_cast<char>(x & 0xFF);
    return *this;
  }

  key_builder& entity(const entity_id& x) & {
    key += static_cast<char>(x.kind);
    return text(x.workflow_id).number(x.instance_id).number(x.run_id).text(x.step_id);
  }

  // A temporary stays one, so that its key is moved out and not copied.

  key_builder&& text(std::string_view x) && { return std::move(text(x)); }

  key_builder&& number(std::uint64_t x) && { return std::move(number(x)); }

  key_builder&& number(std::int64_t x) && { return std::move(number(x)); }

  key_builder&& shard(shard_no x) && { return std::move(shard(x)); }

  key_builder&& entity(const entity_id& x) && { return std::move(entity(x)); }
};

/// The number whose eight bytes begin at `at`.
inline std::uint64_t read_number(std::string_view key, std::size_t at) {
  std::uint64_t x = 0;
  for (auto i = at; i < at + 8 && i < key.size(); ++i)
    x = x << 8 | static_cast<unsigned char>(key[i]);
  return x;
}

} // namespace tutti::engine::rows
