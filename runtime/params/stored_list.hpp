#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/blob.hpp"
#include "runtime/model/param.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Lists whose items are in blobs: see `stored_list_format.hpp`.
namespace tutti::params {

/// Whether the value refers to an output list that was too long for a param.
bool is_paged_list(const model::value& value);

/// Also true for a large result that Python has stored as one blob, which need not be a list.
bool may_be_stored_list(const model::value& value);

bool is_array_type(model::param_type type);

/// The reference with the declared type of its param. @pre `is_paged_list(list)`
model::value with_list_type(const model::value& list, model::param_type type);

/// Bytes of a blob that are a JSON array.
struct list_segment {
  model::blob_ref blob{};
  std::int64_t offset = 0;
  std::int64_t size = 0;
};

struct stored_list {
  std::vector<list_segment> segments{}; ///< at least one
  std::optional<model::param_type> type{};
};

/// @pre `may_be_stored_list(value)`
result<stored_list> parse_stored_list(const model::value& value);

/// The kinds of items that a list has, as bits. Stored.
using item_kinds = std::uint64_t;

/// The complete items in some bytes of a segment.
struct list_slice {
  std::vector<std::string> items{}; ///< strings without quotes, and the others as they are written
  item_kinds kinds = 0;
  std::int64_t used_bytes = 0; ///< the next slice starts here
  bool is_last = false;
};

/// Fails unless it makes progress. `first_index` is the position of its first item, for errors.
result<list_slice> parse_list_slice(std::string_view bytes, bool starts_segment,
                                    std::int64_t first_index);

/// The array type that an output with such items has.
result<model::param_type> list_type_of(item_kinds kinds, std::optional<model::param_type> declared);

/// An item of a `list_slice`, in a list of that type.
model::value typed_item(const std::string& item, model::param_type list_type);

} // namespace tutti::params
