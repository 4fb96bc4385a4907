#include "runtime/cron/dialects.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/expression.hpp"
#include "runtime/cron/field_text.hpp"

namespace tutti::cron {

namespace {

/// `5L` and `1#2` count from Sunday = 0, and Quartz counts from Sunday = 1. Names mean the same.
std::string quartz_weekday_list(std::string_view field) {
  constexpr std::string_view names[] = {"SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"};
  std::string out;
  auto before = ',';
  for (const auto c : field) {
    if (c >= '0' && c <= '7' && (before == ',' || before == '-'))
      out += names[c - '0'];
    else
      out += c;
    before = c;
  }
  return out;
}

} // namespace

std::string with_common_forms(std::string_view text) {
  const auto capitals = upper(text);
  if (capitals == "@MIDNIGHT" || capitals == "@ANNUALLY")
    return capitals == "@MIDNIGHT" ? "@daily" : "@yearly";
  const auto parts = split(capitals, " ");
  if (parts.size() != 5 || parse(text))
    return std::string{text};
  const auto is_open = [](std::string_view field) { return field == "*" || field == "?"; };
  const auto has_special_day = parts[2].find_first_of("LW") != std::string_view::npos;
  // Quartz takes only one of the day fields, ignores L and W in a list, and reads a lone L as
  // Saturday.
  if ((!is_open(parts[2]) && !is_open(parts[4])) || parts[4] == "L"
      || (has_special_day && parts[2].find(',') != std::string_view::npos))
    return std::string{text};
  const auto by_weekday = !is_open(parts[4]);
  std::string quartz = "0 ";
  quartz.append(parts[0]).append(" ").append(parts[1]).append(" ");
  quartz.append(by_weekday ? "?" : is_open(parts[2]) ? "*" : parts[2]).append(" ");
  quartz.append(parts[3]).append(" ").append(by_weekday ? quartz_weekday_list(parts[4]) : "?");
  // Quartz also allows ranges that wrap around, which are errors in five fields.
  const auto has_sign = has_special_day || capitals.find_first_of("#?") != std::string::npos
                        || parts[4].ends_with('L');
  return has_sign && parse(quartz) ? quartz : std::string{text};
}

} // namespace tutti::cron
