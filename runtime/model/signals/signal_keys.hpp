#pragma once

#include "runtime/model/signal_definition.hpp"
#include "runtime/model/signals/declaration.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Values of signal params as partition keys, and dates among them.
namespace tutti::model {

/// Days since 1970 of `20260105` or `2026-01-05`. Only the years 1980 to 2199 count, so that few
/// other numbers look like dates.
std::optional<std::int64_t> day_of_key(std::string_view key);

/// `2026-01-05`.
std::string iso_date_of(std::int64_t day);

/// `20260105`.
std::string compact_date_of(std::int64_t day);

/// Equal for values that name the same partition: `20260105`, `"20260105"` and `"2026-01-05"`.
std::string key_text(const signal_value& value);

/// The values that have the same `key_text`.
std::vector<signal_value> spellings_of_key(const signal_value& value);

/// Whether a key param of this name is the date of its run: `day`, `ds`, `load_date`.
bool is_date_key_name(std::string_view name);

/// Whether `start_on` accepts the built-in param, such as `RUN_DATE`, as a key.
bool is_built_in_date_key(std::string_view name);

/// Whether a condition is `hour: 23`. Next to a date key, that stands for the whole day.
bool is_last_hour(std::string_view param, const signal_match_param& condition);

/// The key param that gives a run its date; null if there is none.
const std::string* date_key_of(const signal_trigger& trigger);

} // namespace tutti::model
