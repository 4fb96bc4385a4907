#include "runtime/cron/zone.hpp"

#include "runtime/base/text.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

namespace tutti::cron {

namespace {

constexpr int offset_hours_max = 18;

error bad_offset(std::string_view why, std::string_view text) {
  return bad_request("Invalid ID for ZoneOffset, " + std::string{why} + ": "
                     + std::string{text.substr(0, 100)});
}

/// Two digits of `text`, behind a colon where there must be one.
result<int> number_at(std::string_view text, std::size_t at, bool behind_colon) {
  if (behind_colon && text[at - 1] != ':')
    return bad_offset("colon not found when expected", text);
  if (!is_digit(text[at]) || !is_digit(text[at + 1]))
    return bad_offset("non numeric characters found", text);
  return (text[at] - '0') * 10 + (text[at + 1] - '0');
}

/// `Z`, `+h`, `+hh`, `+hh:mm`, `+hhmm`, `+hh:mm:ss`, `+hhmmss`; at most 18 hours.
result<std::int64_t> parse_offset(std::string_view given) {
  if (given == "Z")
    return std::int64_t{0};
  auto text = std::string{given};
  if (text.size() == 2)
    text.insert(1, "0");
  const auto colons = text.size() == 6 || text.size() == 9;
  if (text.size() != 3 && text.size() != 5 && text.size() != 7 && !colons)
    return bad_offset("invalid format", given);
  int parts[3] = {0, 0, 0};
  auto at = std::size_t{1};
  for (auto& x : parts) {
    const auto number = number_at(text, at, colons && at > 1);
    if (!number)
      return number.error();
    x = *number;
    at += colons ? 3 : 2;
    if (at >= text.size())
      break;
  }
  if (text[0] != '+' && text[0] != '-')
    return bad_offset("plus/minus not found when expected", text);
  const auto sign = text[0] == '-' ? -1 : 1;
  constexpr std::string_view names[] = {"hours", "minutes", "seconds"};
  for (std::size_t i = 0; i < std::size(parts); ++i)
    if (const auto most = i == 0 ? offset_hours_max : 59; parts[i] > most)
      return bad_request("Zone offset " + std::string{names[i]} + " not in valid range: value "
                         + std::to_string(sign * parts[i]) + " is not in the range -"
                         + std::to_string(most) + " to " + std::to_string(most));
  if (parts[0] == offset_hours_max && parts[1] + parts[2] > 0)
    return bad_request("Zone offset not in valid range: -18:00 to +18:00");
  return std::int64_t{sign} * (parts[0] * 3600 + parts[1] * 60 + parts[2]);
}

/// The offset behind `GMT`, `UTC` or `UT`; nothing if the id begins with none of them.
std::optional<std::string_view> prefixed_offset(std::string_view id) {
  for (std::string_view prefix : {"GMT", "UTC", "UT"})
    if (id == prefix)
      return "Z";
    else if (id.starts_with(prefix) && (id[prefix.size()] == '+' || id[prefix.size()] == '-'))
      return id.substr(prefix.size());
  return std::nullopt;
}

/// Names in the data that the Java runtime does not have.
constexpr std::array<std::string_view, 7> left_out{"EST",     "HST",       "MST",       "ROC",
                                                   "Factory", "localtime", "posixrules"};

bool is_name(std::string_view id) {
  auto letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  auto allowed = [&](char c) {
    return letter(c) || is_digit(c) || std::string_view{"~/._+-"}.find(c) != std::string_view::npos;
  };
  return id.size() >= 2 && id.size() <= 64 && letter(id[0])
         && std::all_of(id.begin(), id.end(), allowed);
}

const zones::zone_rules* find_rules(std::string_view id) {
  if (std::find(left_out.begin(), left_out.end(), id) != left_out.end() || id.starts_with("posix/")
      || id.starts_with("right/"))
    return nullptr;
  return zones::find_rules(id);
}

error unknown(std::string_view id) {
  return bad_request("Unknown time-zone ID: " + std::string{id});
}

} // namespace

zone_span zone::span_at(std::int64_t epoch_s) const {
  if (!rules_)
    return {offset_s_, end_of_time_s};
  const auto span = zones::span_at(*rules_, epoch_s);
  return {span.offset_s, std::min(span.end_s, end_of_time_s)};
}

bool is_region_id(std::string_view id) {
  return is_name(id) && !prefixed_offset(id);
}

result<zone> find_zone(std::string_view id) {
  if (id.empty())
    return zone{};
  auto behind_prefix = prefixed_offset(id);
  if (behind_prefix || id.size() == 1 || id[0] == '+' || id[0] == '-') {
    auto offset = parse_offset(behind_prefix.value_or(id));
    if (!offset && behind_prefix)
      return bad_request("Invalid ID for offset-based ZoneId: " + std::string{id.substr(0, 100)});
    if (!offset)
      return offset.error();
    return zone{*offset};
  }
  if (!is_name(id))
    return bad_request("Invalid ID for region-based ZoneId, invalid format: "
                       + std::string{id.substr(0, 100)});
  const auto* rules = find_rules(id);
  if (!rules)
    return unknown(id);
  return zone{*rules};
}

} // namespace tutti::cron
