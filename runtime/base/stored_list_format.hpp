#pragma once

#include <cstdint>
#include <string_view>

/// An output list that is too long for a param becomes a string that refers to blobs, each of which
/// is a JSON array: `tutti-blob:{"list_length":N,"pages":[BLOB,...],"type":"LONG_ARRAY"}`. The type
/// is optional. Stored, and read by the Python package.
namespace tutti {

/// Precedes the JSON of every reference to a large value.
inline constexpr std::string_view stored_value_prefix = "tutti-blob:";
inline constexpr std::string_view paged_list_prefix = R"(tutti-blob:{"list_length":)";

/// Limits of the JSON of a list, and of one item.
inline constexpr std::int64_t stored_list_max_bytes = std::int64_t{256} << 20U;
inline constexpr std::int64_t stored_item_max_bytes = 250'000;

} // namespace tutti
