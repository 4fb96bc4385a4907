#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace tutti::engine {

/// The logical date of a run. Its signal events carry it to the runs that they start. Stored.
struct run_date {
  std::int64_t run_ts = 0;
  std::int64_t day = 0;   ///< since 1970-01-01; 0 if RUN_TS is outside the years 1970 to 9999
  std::string timezone{}; ///< empty = UTC

  bool operator==(const run_date&) const = default;

  template <class Self = run_date>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "run_ts", &Self::run_ts), field(2, "day", &Self::day),
                      field(3, "timezone", &Self::timezone));
  }
};

inline void keep_later_date(std::optional<run_date>& date, const std::optional<run_date>& other) {
  if (other && (!date || std::pair{date->day, date->run_ts} < std::pair{other->day, other->run_ts}))
    date = other;
}

} // namespace tutti::engine
