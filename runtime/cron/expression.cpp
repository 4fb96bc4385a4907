#include "runtime/cron/expression.hpp"

#include "runtime/base/error.hpp"
#include "runtime/cron/field_text.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace tutti::cron {

namespace {

using words = std::vector<std::string_view>;
using kind = field_item::kind_type;

constexpr std::array<named_value, 12> month_names{{
  {"JAN", 1},
  {"FEB", 2},
  {"MAR", 3},
  {"APR", 4},
  {"MAY", 5},
  {"JUN", 6},
  {"JUL", 7},
  {"AUG", 8},
  {"SEP", 9},
  {"OCT", 10},
  {"NOV", 11},
  {"DEC", 12},
}};

/// Sunday is 7 by its name, so that it can end a range and not begin one.
constexpr std::array<named_value, 7> unix_weekdays{{
  {"MON", 1},
  {"TUE", 2},
  {"WED", 3},
  {"THU", 4},
  {"FRI", 5},
  {"SAT", 6},
  {"SUN", 7},
}};

constexpr std::array<named_value, 7> quartz_weekdays{{
  {"SUN", 1},
  {"MON", 2},
  {"TUE", 3},
  {"WED", 4},
  {"THU", 5},
  {"FRI", 6},
  {"SAT", 7},
}};

/// From the minutes on.
constexpr field_rule unix_rules[] = {{0, 59, true, false, "", {}},
                                     {0, 23, true, false, "", {}},
                                     {1, 31, true, false, "", {}},
                                     {1, 12, true, false, "", month_names},
                                     {0, 7, true, true, "", unix_weekdays}};

/// From the seconds on; the year may be left out.
constexpr field_rule quartz_rules[] = {{0, 59, false, false, "", {}},
                                       {0, 59, false, false, "", {}},
                                       {0, 23, false, false, "", {}},
                                       {1, 31, false, false, "LW?", {}},
                                       {1, 12, false, false, "", month_names},
                                       {1, 7, false, false, "L#?", quartz_weekdays},
                                       {year_first, year_last, true, false, "", {}}};

template <class Bits>
Bits bits_of(const std::vector<int>& values) {
  std::uint64_t out = 0;
  for (auto x : values)
    out |= std::uint64_t{1} << x;
  return static_cast<Bits>(out);
}

bool is_only(const field_items& items, kind what) {
  return items.size() == 1 && items[0].kind == what && items[0].step < 0;
}

/// Reads all fields before it checks one, so that the first error is that of the original.
result<std::vector<field_items>> read_fields(const words& parts,
                                             std::span<const field_rule> rules) {
  std::vector<field_items> out;
  out.reserve(parts.size());
  for (std::size_t i = 0; i < parts.size(); ++i) {
    auto items = read_field(parts[i], rules[i]);
    if (!items)
      return items.error();
    out.push_back(*std::move(items));
  }
  for (std::size_t i = 0; i < parts.size(); ++i)
    if (auto good = check_field(out[i], rules[i]); !good)
      return good.error();
  return out;
}

/// Fields that both dialects have; `parts` and `rules` begin with the minutes.
fields common_fields(std::span<const field_items> parts, std::span<const field_rule> rules) {
  fields out;
  out.minutes = bits_of<std::uint64_t>(values_of(parts[0], rules[0]));
  out.hours = bits_of<std::uint32_t>(values_of(parts[1], rules[1]));
  out.months = bits_of<std::uint16_t>(values_of(parts[3], rules[3]));
  return out;
}

// -- UNIX -----------------------------------------------------------------------------

result<fields> parse_unix(const words& parts) {
  const auto read = read_fields(parts, unix_rules);
  if (!read)
    return read.error();
  auto out = common_fields(*read, unix_rules);
  out.days.month_days = bits_of<std::uint32_t>(values_of((*read)[2], unix_rules[2]));
  for (auto x : values_of((*read)[4], unix_rules[4]))
    out.days.weekdays = static_cast<std::uint8_t>(out.days.weekdays | (1U << (x % 7)));
  out.days.of_week = !is_only((*read)[4], kind::all);
  out.days.of_month = !is_only((*read)[2], kind::all) || !out.days.of_week;
  return out;
}

// -- Quartz ---------------------------------------------------------------------------

special_day special_month_day(const field_item& x) {
  switch (x.sign) {
    case day_sign::last_weekday:
      return {day_special::last_weekday};
    case day_sign::weekday:
      return {day_special::nearest_weekday, x.value};
    default:
      return {day_special::last_of_month, std::max(x.last, 0)};
  }
}

/// In a list, signs are accepted but only the plain number in them counts.
void set_month_days(field_items items, day_rule& out) {
  if (items.size() == 1 && items[0].sign != day_sign::none)
    out.specials.push_back(special_month_day(items[0]));
  else
    for (auto& x : items)
      if (x.value >= 0)
        x.sign = day_sign::none;
  out.month_days = bits_of<std::uint32_t>(values_of(items, quartz_rules[3]));
}

void set_weekdays(field_items items, day_rule& out) {
  for (auto& x : items) {
    if (x.sign == day_sign::last && x.value < 0) // `L`, and `L-2`, too, is Saturday
      x = {kind::one, day_sign::none, 7};
    if (x.sign == day_sign::last)
      out.specials.push_back({day_special::last_of_week, 0, x.value - 1});
    if (x.sign == day_sign::nth)
      out.specials.push_back({day_special::nth_of_week, x.last, x.value - 1});
  }
  for (auto x : values_of(items, quartz_rules[5], true))
    out.weekdays = static_cast<std::uint8_t>(out.weekdays | (1U << (x - 1)));
}

result<fields> parse_quartz(const words& parts) {
  const auto read = read_fields(parts, quartz_rules);
  if (!read)
    return read.error();
  auto out = common_fields(std::span{*read}.subspan(1), std::span{quartz_rules}.subspan(1));
  out.seconds = bits_of<std::uint64_t>(values_of((*read)[0], quartz_rules[0]));
  out.days.of_month = !is_only((*read)[3], kind::open);
  out.days.of_week = !is_only((*read)[5], kind::open);
  if (out.days.of_month == out.days.of_week) {
    std::string whole;
    for (const auto& x : *read)
      whole += (whole.empty() ? "" : " ") + field_text(x);
    return bad_request("Invalid cron expression: " + whole
                       + ". Both, a day-of-week AND a day-of-month parameter, are not supported.");
  }
  if (out.days.of_month)
    set_month_days((*read)[3], out.days);
  else
    set_weekdays((*read)[5], out.days);
  out.has_years = true;
  if (read->size() < 7)
    out.years.set();
  else
    for (auto x : values_of((*read)[6], quartz_rules[6]))
      out.years.set(static_cast<std::size_t>(x - year_first));
  return out;
}

// -- expressions ----------------------------------------------------------------------

enum class dialect : std::uint8_t {
  unix,
  quartz
};

bool is_blank(char c) {
  return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f' || c == '\v';
}

words split_blanks(std::string_view text) {
  words out;
  out.reserve(std::size(quartz_rules));
  for (std::size_t at = 0; at < text.size();) {
    while (at < text.size() && is_blank(text[at]))
      ++at;
    auto end = at;
    while (end < text.size() && !is_blank(text[end]))
      ++end;
    if (end > at)
      out.push_back(text.substr(at, end - at));
    at = end;
  }
  return out;
}

std::string to_upper(std::string_view text) {
  std::string out{text};
  for (auto& c : out)
    if (c >= 'a' && c <= 'z')
      c = static_cast<char>(c - 'a' + 'A');
  return out;
}

result<fields> parse_one(std::string_view text, dialect which) {
  auto upper = to_upper(text);
  auto parts = split_blanks(upper);
  if (parts.empty())
    return bad_request("Empty expression!");
  if (parts[0].starts_with('@'))
    return bad_request("Nicknames not supported!");
  for (auto x : parts)
    if (x.ends_with(','))
      return bad_request("Invalid field value! Trailing commas not permitted! '" + std::string{x}
                         + "'");
  auto fits = which == dialect::unix ? parts.size() == 5 : parts.size() == 6 || parts.size() == 7;
  if (!fits)
    return bad_request("Cron expression contains " + std::to_string(parts.size())
                       + " parts but we expect one of "
                       + (which == dialect::unix ? "[5]" : "[6, 7]"));
  auto out = which == dialect::unix ? parse_unix(parts) : parse_quartz(parts);
  if (!out)
    return bad_request("Failed to parse cron expression. " + out.error().message);
  return out;
}

/// Alternative `i` of an expression whose fields may have alternatives.
result<std::string> pick(const words& parts, std::size_t i) {
  std::string out;
  for (auto x : parts) {
    auto choices = split(x, "|");
    auto has_choices = x.find('|') != std::string_view::npos;
    if (has_choices && i >= choices.size())
      return bad_request("Failed to parse cron expression. [" + std::string{x} + "] has "
                         + std::to_string(choices.size())
                         + " alternatives, other fields have more");
    out += std::string{has_choices ? choices[i] : x} + " ";
  }
  return out;
}

status add_alternatives(std::string_view text, dialect which, expression& out) {
  auto parts = split_blanks(text);
  std::size_t count = 1;
  for (auto x : parts)
    count = std::max(count, split(x, "|").size());
  for (std::size_t i = 0; i < count; ++i) {
    auto one = pick(parts, i);
    if (!one)
      return one.error();
    auto parsed = parse_one(*one, which);
    if (!parsed)
      return parsed.error();
    out.alternatives.push_back(*std::move(parsed));
  }
  return unit{};
}

result<expression> parse_as(std::string_view text, dialect which) {
  expression out;
  for (auto whole : split(text, "||")) {
    auto good = add_alternatives(whole, which, out);
    if (!good)
      return good.error();
  }
  return out;
}

} // namespace

result<expression> parse(std::string_view text) {
  if (static_cast<std::size_t>(std::count(text.begin(), text.end(), '|')) > bars_max)
    return bad_request("Cron expression has more than " + std::to_string(bars_max) + " signs '|'");
  // Spares most of Quartz's expressions a parse that must fail.
  if (text.find('|') == std::string_view::npos) {
    auto one = parse_one(text, split_blanks(text).size() == 5 ? dialect::unix : dialect::quartz);
    if (one)
      return expression{{*std::move(one)}};
  }
  auto out = parse_as(text, dialect::unix);
  return out ? out : parse_as(text, dialect::quartz);
}

} // namespace tutti::cron
