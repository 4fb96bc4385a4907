#pragma once

#include "runtime/model/calendars/business_calendar.hpp"
#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// What a `signal:` document declares. Stored: append members and enum values only.
namespace tutti::model {

enum class period_unit : std::uint8_t {
  hour = 0,
  day = 1,
  week = 2,
  month = 3,
  quarter = 4, ///< protocol 6
  year = 5,    ///< protocol 6
};

/// A param that names a partition: by a period of time, or by one of a list of values.
struct partition_dimension {
  std::string param{};
  std::optional<period_unit> period{};
  std::vector<std::string> values{}; ///< each a `key_text`; empty with `period`

  bool operator==(const partition_dimension&) const = default;

  template <class Self = partition_dimension>
  static constexpr auto fields() {
    return field_list(field(1, "param", &Self::param), field(2, "period", &Self::period),
                      field(3, "values", &Self::values));
  }
};

/// The most partitions that one key of a rollup, or one row of a listing, may consist of.
inline constexpr std::size_t rollup_members_max = 5000;

struct partition_scheme {
  std::string timezone{}; ///< empty = UTC
  std::vector<partition_dimension> dimensions{};
  /// Only its business days have hours and days. Protocol 6.
  std::optional<business_calendar> calendar{};

  /// At most one dimension has a period. Null if none has.
  const partition_dimension* time_dimension() const {
    for (const auto& dimension : dimensions)
      if (dimension.period)
        return &dimension;
    return nullptr;
  }

  bool operator==(const partition_scheme&) const = default;

  template <class Self = partition_scheme>
  static constexpr auto fields() {
    return field_list(field(1, "timezone", &Self::timezone),
                      field(2, "dimensions", &Self::dimensions),
                      field(985, "calendar", &Self::calendar));
  }
};

struct signal_declaration {
  std::string name{};
  partition_scheme partitions{};
  /// How long after its end a period may be incomplete. Without a time dimension, the greatest age
  /// of the newest event. 0 = the signal is never late.
  std::int64_t freshness_ms = 0;
  std::string author{};
  std::int64_t update_time = 0;
  std::int64_t create_time = 0;

  bool operator==(const signal_declaration&) const = default;

  template <class Self = signal_declaration>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "partitions", &Self::partitions),
                      field(3, "freshness_ms", &Self::freshness_ms),
                      field(4, "author", &Self::author),
                      field(5, "update_time", &Self::update_time),
                      field(6, "create_time", &Self::create_time));
  }
};

} // namespace tutti::model
