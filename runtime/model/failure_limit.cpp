#include "runtime/model/failure_limit.hpp"

#include "runtime/base/text.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace tutti::model {

namespace {

template <class Number>
std::optional<Number> positive_number(std::string_view text) {
  Number number = 0;
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  return read.ec == std::errc{} && read.ptr == end && number > 0 ? std::optional{number}
                                                                 : std::nullopt;
}

} // namespace

std::optional<std::int64_t> failure_limit(const parsable_long& max_failures, std::int64_t total) {
  if (const auto* number = std::get_if<std::int64_t>(&max_failures.v))
    return *number > 0 ? std::optional{*number} : std::nullopt;
  const auto text = trimmed(std::get<std::string>(max_failures.v));
  if (lower(text) == "all")
    return std::max<std::int64_t>(total, 1);
  if (!text.ends_with('%'))
    return positive_number<std::int64_t>(text);
  const auto percent = positive_number<double>(trimmed(text.substr(0, text.size() - 1)));
  if (!percent || *percent > 100)
    return std::nullopt;
  // Without the margin, 1.1 % of 3,000 would be 34.
  const auto share = std::ceil(*percent * static_cast<double>(total) / 100 - 1e-9);
  return std::max<std::int64_t>(static_cast<std::int64_t>(share), 1);
}

} // namespace tutti::model
