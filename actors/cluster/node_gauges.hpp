#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>

namespace tutti::actors {

/// What a node uses of its machine; all zero from a release that does not tell. Sent: append only.
struct node_gauges {
  std::int64_t uptime_ms = 0;
  std::int64_t processor_ms = 0;
  std::int64_t resident_bytes = 0;
  std::int64_t memory_limit_bytes = 0;
  std::int64_t free_disk_bytes = 0;
  bool lacks_blob_store = false; ///< it rejects the store, or cannot use it
  std::string low_disk_space{};  ///< what is left, if the disk is filling up

  bool operator==(const node_gauges&) const = default;

  template <class self = node_gauges>
  static constexpr auto fields() {
    return field_list(model::field(1, "uptime_ms", &self::uptime_ms),
                      model::field(2, "processor_ms", &self::processor_ms),
                      model::field(3, "resident_bytes", &self::resident_bytes),
                      model::field(4, "memory_limit_bytes", &self::memory_limit_bytes),
                      model::field(5, "free_disk_bytes", &self::free_disk_bytes),
                      model::field(590, "lacks_blob_store", &self::lacks_blob_store),
                      model::field(1810, "low_disk_space", &self::low_disk_space));
  }
};

} // namespace tutti::actors
