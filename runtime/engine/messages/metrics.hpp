#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"

#include <cstdint>
#include <vector>

namespace tutti::engine {

/// What one process of a node has counted in one minute. Stored.
struct node_sample {
  time_ms time = 0; ///< when the minute begins
  std::uint64_t node = 0;
  time_ms process_start = 0;
  std::vector<std::int64_t> delays{}; ///< starts by the buckets of `delay_bounds_ms`
  std::int64_t delay_max_ms = 0;
  std::int64_t steps = 0;       ///< that have ended
  std::int64_t waiting_max = 0; ///< steps that waited for a process slot at a time

  bool operator==(const node_sample&) const = default;

  template <class self = node_sample>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "time", &self::time), field(2, "node", &self::node),
                      field(3, "process_start", &self::process_start),
                      field(4, "delays", &self::delays),
                      field(5, "delay_max_ms", &self::delay_max_ms),
                      field(6, "steps", &self::steps), field(7, "waiting_max", &self::waiting_max));
  }
};

/// A node stores its samples. Each replaces an earlier one of the same minute and process.
struct save_samples {
  static constexpr message_traits traits{.name = "save_samples", .protocol = 3};

  std::vector<node_sample> samples;

  template <class self = save_samples>
  static constexpr auto fields() {
    return field_list(model::field(1, "samples", &self::samples));
  }
};

} // namespace tutti::engine
