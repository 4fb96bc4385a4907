#include "runtime/model/retention.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/durations.hpp"

#include <algorithm>
#include <charconv>

namespace tutti::model {

namespace {

/// 0 for an unknown unit.
std::int64_t age_unit_ms(std::string_view name) {
  if (name.size() > 3 && name.ends_with('s'))
    name.remove_suffix(1);
  if (name == "s" || name == "sec" || name == "second")
    return 1000;
  if (name == "min" || name == "minute")
    return 60'000;
  if (name == "h" || name == "hour")
    return 3'600'000;
  if (name == "d" || name == "day")
    return 86'400'000;
  return name == "w" || name == "week" ? 604'800'000 : 0;
}

} // namespace

std::optional<std::int64_t> retention_age_ms(const parsable_long& age) {
  const auto* seconds = std::get_if<std::int64_t>(&age.v);
  auto text = seconds ? std::to_string(*seconds) : lower(trimmed(std::get<std::string>(age.v)));
  if (text == "forever")
    return forever_ms;
  if (std::all_of(text.begin(), text.end(), [](char c) { return is_digit(c); }))
    text += 's';
  std::int64_t total = 0;
  for (std::string_view rest = text; !rest.empty();) {
    std::uint32_t count = 0;
    const auto read = std::from_chars(rest.data(), rest.data() + rest.size(), count);
    rest.remove_prefix(static_cast<std::size_t>(read.ptr - rest.data()));
    const auto name = rest.substr(0, rest.find_first_of("0123456789"));
    const auto unit_ms = age_unit_ms(trimmed(name));
    if (read.ec != std::errc{} || unit_ms == 0)
      return std::nullopt;
    total = std::min(forever_ms, total + count * unit_ms);
    rest.remove_prefix(name.size());
  }
  return total == 0 ? forever_ms : total;
}

std::vector<std::string> retention_flaws(const retention& x) {
  std::vector<std::string> out;
  auto check_age = [&](const std::string& name, const std::optional<parsable_long>& age) {
    if (age && !retention_age_ms(*age))
      out.push_back(name + " [" + written(*age)
                    + "] is no age; write whole numbers with s, min, h, d or w, or 'forever'");
  };
  auto check_count = [&](const std::string& name, std::int64_t count) {
    if (count < 0)
      out.push_back(name + " [" + std::to_string(count) + "] cannot be negative");
  };
  check_age("max_age", x.max_age);
  check_age("keep_failed", x.keep_failed);
  check_count("max_runs", x.max_runs.value_or(0));
  check_count("min_runs", x.min_runs.value_or(0));
  if (x.max_runs > 0 && x.min_runs > x.max_runs)
    out.emplace_back("min_runs cannot be more than max_runs");
  return out;
}

} // namespace tutti::model
