#include "runtime/model/durations.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/enum_text.hpp"
#include "runtime/model/json.hpp"

#include <charconv>
#include <cmath>

namespace tutti::model {

namespace {

struct unit_of_time {
  std::string_view name;
  std::int64_t ms;
};

// Names that begin another one would hide it: `s` is told from `ms` by its place, `min` and
// `millisecond` differ in the third letter.
constexpr unit_of_time units[] = {{"millisecond", 1}, {"min", 60'000},  {"ms", 1},
                                  {"d", 86'400'000},  {"h", 3'600'000}, {"s", 1'000}};

bool is_blank(char c) {
  return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

bool to_number(std::string_view digits, std::int64_t& out) {
  auto [end, why] = std::from_chars(digits.data(), digits.data() + digits.size(), out);
  return why == std::errc{} && end == digits.data() + digits.size();
}

/// Milliseconds of the unit at the start, 0 if there is none.
std::int64_t unit_at(std::string_view text) {
  for (const auto& unit : units)
    if (equal_any_case(text.substr(0, unit.name.size()), unit.name))
      return unit.ms;
  return 0;
}

error too_large(std::string_view text) {
  return error{ec::bad_request, "duration [" + std::string{text} + "] is out of range"};
}

bool add(std::int64_t& sum, std::int64_t number, std::int64_t factor) {
  std::int64_t part = 0;
  return !__builtin_mul_overflow(number, factor, &part) && !__builtin_add_overflow(sum, part, &sum);
}

struct spelled_unit {
  std::string_view names; ///< each between blanks
  std::int64_t ms;
  std::int64_t next_ms; ///< the unit of a bare number behind it, as in `1h30`; 0 if there is none
};

constexpr spelled_unit spelled_units[]
  = {{" w wk week weeks ", 604'800'000, 0},
     {" d dt day days ", 86'400'000, 0},
     {" h hr hrs hour hours ", 3'600'000, 60'000},
     {" m min mins minute minutes ", 60'000, 1'000},
     {" s sec secs second seconds ", 1'000, 0},
     {" ms msec msecs milli millis millisecond milliseconds ", 1, 0}};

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

std::string duration_words(std::int64_t ms) {
  constexpr unit_of_time falling[]
    = {{"d", 86'400'000}, {"h", 3'600'000}, {"min", 60'000}, {"s", 1'000}};
  for (const auto& unit : falling)
    if (ms != 0 && ms % unit.ms == 0)
      return std::to_string(ms / unit.ms).append(unit.name);
  return std::to_string(ms) + "ms";
}

result<std::int64_t> parse_duration_ms(std::string_view text) {
  std::int64_t sum = 0;
  if (!text.empty() && digits_at(text, 0) == text.size()) {
    std::int64_t seconds = 0;
    if (!to_number(text, seconds) || !add(sum, seconds, 1000))
      return too_large(text);
    return sum;
  }
  for (std::size_t at = 0; at < text.size();) {
    auto n = digits_at(text, at);
    if (n == 0) {
      ++at;
      continue;
    }
    auto digits = text.substr(at, n);
    at += n;
    auto unit_start = at < text.size() && is_blank(text[at]) ? at + 1 : at;
    auto ms = unit_at(text.substr(unit_start));
    if (ms == 0)
      continue;
    std::int64_t number = 0;
    if (!to_number(digits, number) || !add(sum, number, ms))
      return too_large(text);
  }
  return sum;
}

result<std::int64_t> duration_ms(const parsable_long& x) {
  if (const auto* text = std::get_if<std::string>(&x.v))
    return parse_duration_ms(*text);
  std::int64_t ms = 0;
  if (!add(ms, std::get<std::int64_t>(x.v), 1000))
    return too_large(written(x));
  return ms;
}

result<std::int64_t> parse_count(std::string_view text) {
  std::int64_t x = 0;
  if (text.empty() || digits_at(text, 0) != text.size() || !to_number(text, x))
    return error{ec::bad_request, "[" + std::string{text} + "] is not a number"};
  return x;
}

result<std::int64_t> count_of(const parsable_long& x) {
  if (const auto* text = std::get_if<std::string>(&x.v))
    return parse_count(*text);
  return std::get<std::int64_t>(x.v);
}

bool has_reference(const parsable_long& x) {
  const auto* text = std::get_if<std::string>(&x.v);
  return text && text->find('$') != std::string::npos;
}

std::string written(const parsable_long& x) {
  return json_text(x);
}

} // namespace tutti::model
