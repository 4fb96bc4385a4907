#pragma once

#include "runtime/model/fields.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tutti::model {

/// Which local dates are business days. Days count from 1970-01-01. Each definition stores its own
/// copy, so no rule looks up a name. Stored: append members only. Protocol 6.
struct business_calendar {
  std::string name{}; ///< in the project file; empty for an inline calendar
  /// Bit 0 is Monday. 0 = only the name is known; a push resolves it, and until then every day is
  /// a business day.
  std::int64_t weekdays = 0;
  std::vector<std::int64_t> holidays{};   ///< ascending
  std::vector<std::int64_t> extra_days{}; ///< business days outside `weekdays`, ascending
  /// The days for which the lists are complete, inclusive. By default, the years with a holiday.
  std::optional<std::int64_t> from{};
  std::optional<std::int64_t> until{};

  using own_json = void;

  bool is_resolved() const { return weekdays != 0; }

  /// Defined for all days. Where `covers` is false, the result may lack a holiday.
  bool is_business_day(std::int64_t day) const;

  /// The `count`th business day after `day`, or before it if `count` is negative; `day` for 0.
  /// The cost follows the distance.
  std::int64_t offset(std::int64_t day, std::int64_t count) const;

  /// The business days from `first` to `last`, inclusive.
  std::int64_t count(std::int64_t first, std::int64_t last) const;

  /// Whether the holidays are known for this day.
  bool covers(std::int64_t day) const;

  /// A message with the cause and the remedy if a day from `first` to `last` is not covered.
  std::optional<std::string> coverage_warning(std::int64_t first, std::int64_t last) const;

  /// The same for the 60 days after an instant in epoch ms, which leave time to add them.
  std::optional<std::string> expiry_warning(std::int64_t now_ms) const;

  bool operator==(const business_calendar&) const = default;

  template <class Self = business_calendar>
  static constexpr auto fields() {
    return field_list(field(1, "name", &Self::name), field(2, "weekdays", &Self::weekdays),
                      field(3, "holidays", &Self::holidays),
                      field(4, "extra_days", &Self::extra_days), field(5, "from", &Self::from),
                      field(6, "until", &Self::until));
  }
};

} // namespace tutti::model
