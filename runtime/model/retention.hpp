#pragma once

#include "runtime/model/time_trigger.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tutti::model {

/// How long the ended runs of a workflow stay. An absent member is taken from the node's options.
struct retention {
  std::optional<parsable_long> max_age;
  std::optional<parsable_long> keep_failed; ///< failed runs stay at least this long
  std::optional<std::int64_t> max_runs;     ///< 0 = any number
  std::optional<std::int64_t> min_runs;

  bool operator==(const retention&) const = default;

  template <class Self = retention>
  static constexpr auto fields() {
    return field_list(field(1, "max_age", &Self::max_age),
                      field(2, "keep_failed", &Self::keep_failed),
                      field(3, "max_runs", &Self::max_runs), field(4, "min_runs", &Self::min_runs));
  }
};

/// An age that is never reached, and that can be added to a time without overflow. Stored.
inline constexpr std::int64_t forever_ms = std::int64_t{1} << 48U;

/// Reads seconds, `30d`, `1d 12h` or `forever`; zero also means for ever. Unlike other durations,
/// a text is never read in part, because a misread age deletes data.
std::optional<std::int64_t> retention_age_ms(const parsable_long& age);

/// One sentence for each member that is wrong.
std::vector<std::string> retention_flaws(const retention& x);

} // namespace tutti::model
