#include "runtime/cron/field_text.hpp"

#include "runtime/base/text.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace tutti::cron {

namespace {

using kind = field_item::kind_type;

bool is_word(char c) {
  return is_digit(c) || (c >= 'A' && c <= 'Z') || c == '_';
}

std::string without(std::string_view text, std::string_view characters) {
  std::string out;
  for (auto c : text)
    if (characters.find(c) == std::string_view::npos)
      out += c;
  return out;
}

/// What a field of this rule cannot hold.
std::string foreign_characters(std::string_view text, const field_rule& rule) {
  const auto is_known = [&](std::string_view word) {
    if (word == "L" || word == "W")
      return rule.signs.find(word) != std::string_view::npos;
    if (word == "LW")
      return rule.signs.find('W') != std::string_view::npos;
    return std::any_of(rule.names.begin(), rule.names.end(),
                       [&](const named_value& x) { return x.name == word; });
  };
  const auto rest = without(text, "#?/*0123456789");
  std::string out;
  for (std::size_t at = 0; at < rest.size();) {
    auto end = at;
    while (end < rest.size() && is_word(rest[end]))
      ++end;
    end = std::max(end, at + 1);
    const auto word = rest.substr(at, end - at);
    if (!is_known(word))
      out += word;
    at = end;
  }
  return without(out, ",-");
}

error foreign(std::string_view text, const field_rule& rule) {
  return bad_request("Invalid chars in expression! Expression: " + std::string{text}
                     + " Invalid chars: " + foreign_characters(text, rule));
}

std::optional<int> whole_number(std::string_view text) {
  if (text.size() > 1 && text[0] == '+')
    text.remove_prefix(1);
  int out = 0;
  const auto [end, why] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (text.empty() || !is_digit(text[0]) || why != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return out;
}

/// A number or a name, as an end of a range.
result<int> read_end(std::string_view text, const field_rule& rule) {
  if (text == "L" || text == "W" || text == "LW")
    return bad_request("No special characters allowed in range");
  for (const auto& x : rule.names)
    if (x.name == text)
      return x.number;
  const auto number = whole_number(text);
  return number ? result<int>{*number} : foreign(text, rule);
}

result<int> read_value(std::string_view text, const field_rule& rule) {
  auto out = read_end(text, rule);
  if (out && *out == 7 && rule.seven_is_zero)
    return 0;
  return out;
}

result<field_item> one(std::string_view text, const field_rule& rule, day_sign sign) {
  field_item out{kind::one, sign};
  if (text.empty() && sign == day_sign::last)
    return out;
  const auto value = read_value(text, rule);
  if (!value)
    return value.error();
  out.value = *value;
  return out;
}

bool has_digit_before(std::string_view text, char sign) {
  for (std::size_t i = 1; i < text.size(); ++i)
    if (text[i] == sign && is_digit(text[i - 1]))
      return true;
  return false;
}

result<field_item> read_nth(std::string_view text, const field_rule& rule) {
  const auto parts = split(text, "#");
  if (rule.signs.find('#') == std::string_view::npos || parts.size() < 2)
    return bad_request("Invalid expression: " + std::string{text});
  const auto number = read_value(parts[1], rule);
  if (!number)
    return number.error();
  if (parts[0].empty())
    return bad_request("Time should be specified!");
  auto out = one(parts[0], rule, day_sign::nth);
  if (out)
    out->last = *number;
  return out;
}

/// An item without slash and dash.
result<field_item> read_plain(std::string_view text, const field_rule& rule) {
  const auto has = [&](std::string_view what) { return text.find(what) != std::string_view::npos; };
  if (has("?") && rule.signs.find('?') == std::string_view::npos)
    return bad_request("Invalid expression: " + std::string{text});
  if (text == "*")
    return field_item{};
  if (text == "?")
    return field_item{kind::open};
  if (has("#"))
    return read_nth(text, rule);
  if (text == "LW")
    return field_item{kind::one, day_sign::last_weekday};
  if (has("LW"))
    return bad_request("Expected: LW, found: " + without(text, "LW"));
  if (text == "L" || has_digit_before(text, 'L'))
    return one(without(text, "L"), rule, day_sign::last);
  if (has_digit_before(text, 'W'))
    return one(without(text, "W"), rule, day_sign::weekday);
  return one(text, rule, day_sign::none);
}

result<field_item> read_range(std::string_view from, std::string_view to, const field_rule& rule) {
  if (from.empty())
    return bad_request("Invalid expression! Expression: -" + std::string{to}
                       + " does not describe a range. Negative numbers are not allowed.");
  const auto parts = split(to, "/");
  const auto has_step = to.find('/') != std::string_view::npos;
  if (has_step && parts.size() < 2)
    return bad_request("Missing steps for expression: " + std::string{from} + "-"
                       + std::string{to});
  field_item out{kind::range};
  const auto first = read_end(from, rule);
  const auto last = first ? read_end(parts[0], rule) : first;
  const auto step = last && has_step ? read_value(parts[1], rule) : last;
  if (!step)
    return step.error();
  out.value = *first;
  out.last = *last;
  if (has_step)
    out.step = *step; // 7 days are 0 there, too, and refused
  return out;
}

result<field_item> read_steps(std::string_view text, const field_rule& rule) {
  const auto parts = split(text, "/");
  if (parts.size() != 2)
    return bad_request(
      (parts.size() == 1 ? "Missing steps for expression: " : "Invalid expression: ")
      + std::string{text});
  const auto step = whole_number(parts[1]);
  if (!step)
    return bad_request("For input string: \"" + std::string{parts[1]} + "\"");
  if (parts[0] == "*" && parts[1] == "1")
    return field_item{};
  const auto from_start = parts[0] == "*" || parts[0].empty();
  auto out = from_start ? result<field_item>{field_item{}} : one(parts[0], rule, day_sign::none);
  if (out)
    out->step = *step;
  return out;
}

result<field_item> read_item(std::string_view text, const field_rule& rule) {
  if (text.find_first_of("/-") == std::string_view::npos)
    return read_plain(text, rule);
  if (text.find('-') == std::string_view::npos)
    return read_steps(text, rule);
  const auto ends = split(text, "-");
  if (ends.size() != 2)
    return bad_request("Missing values for range: " + std::string{text});
  if (ends[0] != "L")
    return read_range(ends[0], ends[1], rule);
  const auto before = read_value(ends[1], rule);
  if (!before)
    return before.error();
  return field_item{kind::one, day_sign::last, -1, *before};
}

std::string base_text(const field_item& x) {
  const auto value = x.value < 0 ? "" : std::to_string(x.value);
  const auto last = x.last < 0 ? "" : std::to_string(x.last);
  if (x.kind == kind::all)
    return "*";
  if (x.kind == kind::open)
    return "?";
  if (x.kind == kind::range)
    return value + "-" + last;
  switch (x.sign) {
    case day_sign::last:
      return value + "L" + (value.empty() && !last.empty() ? "-" + last : "");
    case day_sign::weekday:
      return value + "W";
    case day_sign::last_weekday:
      return "LW";
    case day_sign::nth:
      return value + "#" + last;
    default:
      return value;
  }
}

std::string item_text(const field_item& x) {
  const auto plain = x.step < 0 || (x.kind == kind::all && x.step == 1);
  return base_text(x) + (plain ? "" : "/" + std::to_string(x.step));
}

error out_of_range(std::string_view what, int x, const field_rule& rule) {
  return bad_request(std::string{what} + " " + std::to_string(x) + " not in range ["
                     + std::to_string(rule.least) + ", " + std::to_string(rule.greatest) + "]");
}

/// Only the text of such an item has letters, which a field may not allow.
bool has_day_sign(const field_item& x) {
  return x.sign != day_sign::none;
}

status check_item(const field_item& x, const field_rule& rule) {
  if (has_day_sign(x) && !foreign_characters(item_text(x), rule).empty())
    return foreign(item_text(x), rule);
  for (const auto value : {x.value, x.last})
    if (value != -1 && (value < rule.least || value > rule.greatest))
      return out_of_range("Value", value, rule);
  if (x.kind == kind::range && rule.strict && x.value > x.last)
    return bad_request("Invalid range! [" + std::to_string(x.value) + "," + std::to_string(x.last)
                       + "]");
  const auto step_max = std::min(rule.greatest, rule.greatest - rule.least + 1);
  if (x.step != -1 && (x.step < 1 || x.step > step_max))
    return out_of_range("Period", x.step, rule);
  return unit{};
}

} // namespace

std::vector<std::string_view> split(std::string_view text, std::string_view separator) {
  std::vector<std::string_view> out;
  for (std::size_t at = 0;;) {
    const auto found = text.find(separator, at);
    out.push_back(text.substr(at, found - at));
    if (found == std::string_view::npos)
      break;
    at = found + separator.size();
  }
  while (out.size() > 1 && out.back().empty())
    out.pop_back();
  return out;
}

result<field_items> read_field(std::string_view text, const field_rule& rule) {
  if (text == "*")
    return field_items{field_item{}};
  if (const auto number = whole_number(text); number && !rule.seven_is_zero)
    return field_items{{kind::one, day_sign::none, *number}};
  field_items out;
  const auto has_weekdays = rule.signs.find('#') != std::string_view::npos;
  if (has_weekdays && text.ends_with('L'))
    for (const auto& x : rule.names)
      if (x.name == text.substr(0, text.size() - 1))
        return field_items{{kind::one, day_sign::last, x.number}};
  for (const auto part : split(text, ",")) {
    auto item = read_item(part, rule);
    if (!item)
      return item.error();
    out.push_back(*item);
  }
  return out;
}

status check_field(const field_items& items, const field_rule& rule) {
  if (std::any_of(items.begin(), items.end(), has_day_sign)
      && !foreign_characters(field_text(items), rule).empty())
    return foreign(field_text(items), rule);
  for (const auto& x : items)
    if (auto good = check_item(x, rule); !good)
      return good;
  return unit{};
}

std::string field_text(const field_items& items) {
  std::string out;
  for (const auto& x : items)
    out += (out.empty() ? "" : ",") + item_text(x);
  return out;
}

std::vector<int> values_of(const field_items& items, const field_rule& rule, bool wraps) {
  std::vector<int> out;
  std::vector<int> reversed;
  const auto length = rule.greatest - rule.least + 1;
  out.reserve(static_cast<std::size_t>(length));
  for (const auto& x : items) {
    if (x.kind == kind::open || x.sign != day_sign::none)
      continue;
    const auto first = x.kind == kind::all ? rule.least : x.value;
    auto last = x.kind == kind::range               ? x.last
                : x.kind == kind::one && x.step < 0 ? first
                                                    : rule.greatest;
    if (last < first && !wraps) {
      reversed.push_back(first);
      continue;
    }
    last += last < first ? length : 0;
    for (auto value = first; value <= last; value += std::max(x.step, 1))
      out.push_back(value > rule.greatest ? value - length : value);
  }
  return std::move(out.empty() ? reversed : out);
}

} // namespace tutti::cron
