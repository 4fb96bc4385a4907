#include "runtime/base/duration.hpp"

#include "runtime/base/text.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <string>

namespace tutti {

namespace {

struct spelled_unit {
  std::string_view names; ///< each between blanks
  std::int64_t ms;
  std::int64_t next_ms; ///< the unit of a bare number behind it, as in `1h30`; 0 if there is none
};

constexpr std::array<spelled_unit, 6> spelled_units{
  {{" w wk week weeks ", 604'800'000, 0},
   {" d dt day days ", 86'400'000, 0},
   {" h hr hrs hour hours ", 3'600'000, 60'000},
   {" m min mins minute minutes ", 60'000, 1'000},
   {" s sec secs second seconds ", 1'000, 0},
   {" ms msec msecs milli millis millisecond milliseconds ", 1, 0}}};

std::string_view take_any_of(std::string_view& text, std::string_view allowed) {
  const auto out = text.substr(0, text.find_first_not_of(allowed));
  text.remove_prefix(out.size());
  return out;
}

const spelled_unit* find_spelled_unit(std::string_view name) {
  for (const auto& x : spelled_units)
    if (x.names.find(" " + std::string{name} + " ") != std::string_view::npos)
      return &x;
  return nullptr;
}

} // namespace

std::optional<std::int64_t> whole_duration_ms(std::string_view text) {
  const auto small = lower(trimmed(text));
  std::string_view rest = small;
  // In ISO 8601 an M before the T is a month, which has no fixed length.
  if (rest.starts_with('p') && rest.find('m') >= rest.find('t'))
    take_any_of(rest, "pt");
  double sum = 0;
  std::int64_t bare_ms = 1000;
  do {
    const auto digits = take_any_of(rest, "0123456789.");
    double number = 0;
    const auto [end, why] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    take_any_of(rest, " \t");
    const auto name = take_any_of(rest, "abcdefghijklmnopqrstuvwxyz");
    const auto* unit = find_spelled_unit(name);
    const auto bare = name.empty() && rest.empty() && bare_ms != 0;
    if (why != std::errc{} || end != digits.data() + digits.size() || (!unit && !bare))
      return std::nullopt;
    sum += number * static_cast<double>(unit ? unit->ms : bare_ms);
    bare_ms = unit ? unit->next_ms : 0;
    take_any_of(rest, " \t,+");
    rest.remove_prefix(rest.starts_with("and ") ? 4 : 0);
  } while (!rest.empty());
  constexpr double exact_max = 9e15;
  if (sum > exact_max)
    return std::nullopt;
  return std::llround(sum);
}

std::optional<std::int64_t> duration_with_unit_ms(std::string_view text) {
  if (trimmed(text).find_first_not_of("0123456789. \t,+") == std::string_view::npos)
    return std::nullopt;
  return whole_duration_ms(text);
}

} // namespace tutti
