#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <string>

namespace tutti::model {

/// Where the process of an attempt ran, and what it used. Stored and sent: append members only.
struct process_usage {
  std::int64_t node = 0;
  /// Both are zero until the process has ended.
  std::int64_t cpu_ms = 0;
  std::int64_t peak_memory_bytes = 0;
  std::string executor{}; ///< the name of the executor node, if it ran on one; `node` is 0 then

  bool operator==(const process_usage&) const = default;

  template <class Self = process_usage>
  static constexpr auto fields() {
    return field_list(field(1, "node", &Self::node), field(2, "cpu_ms", &Self::cpu_ms),
                      field(3, "peak_memory_bytes", &Self::peak_memory_bytes),
                      field(250, "executor", &Self::executor));
  }
};

} // namespace tutti::model
