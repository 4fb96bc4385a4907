#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

namespace tutti::engine::rows {

/// The bytes that all keys of a table start with: one byte, or the escape byte and two more.
/// Stored. No ID is a prefix of another, so the rows of each table form one range of keys.
class table_id {
public:
  static constexpr char escape = '#';
  static constexpr std::size_t escaped_size = 3;

  // NOLINTNEXTLINE(google-explicit-constructor,hicpp-explicit-conversions): a byte is an ID.
  constexpr table_id(char byte) : bytes_{byte} {}

  /// The ID at the start of `key`.
  constexpr explicit table_id(std::string_view key) {
    std::copy_n(key.begin(), std::min(key.size(), size_at(key)), bytes_.begin());
  }

  /// The length of the ID that `key` starts with.
  static constexpr std::size_t size_at(std::string_view key) {
    return key.starts_with(escape) ? escaped_size : 1;
  }

  constexpr std::string_view bytes() const {
    return {bytes_.data(), bytes_[0] == escape ? escaped_size : 1};
  }

  /// Whether `key` belongs to this table.
  constexpr bool owns(std::string_view key) const { return key.starts_with(bytes()); }

  constexpr bool operator==(const table_id&) const = default;

private:
  std::array<char, escaped_size> bytes_{};
};

/// The parts of a key, without the ID of its table.
constexpr std::string_view after_table(std::string_view key) {
  return key.substr(std::min(key.size(), table_id::size_at(key)));
}

} // namespace tutti::engine::rows
