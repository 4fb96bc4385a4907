#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>

namespace tutti::model {

/// The data interval that a run got when it was created. Epoch ms; `end` is exclusive. Stored.
struct run_interval {
  std::int64_t run_ts = 0; ///< it does not apply to a restart or a child with another RUN_TS
  std::int64_t start = 0;
  std::int64_t end = 0;

  bool operator==(const run_interval&) const = default;

  template <class Self = run_interval>
  static constexpr auto fields() {
    return field_list(field(1, "run_ts", &Self::run_ts), field(2, "start", &Self::start),
                      field(3, "end", &Self::end));
  }
};

} // namespace tutti::model
