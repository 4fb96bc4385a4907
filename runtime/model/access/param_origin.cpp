#include "runtime/model/access/param_origin.hpp"

#include "runtime/base/stored_list_format.hpp"
#include "runtime/base/text.hpp"

#include <algorithm>
#include <span>
#include <vector>

// The primitives of taint tracking for params, which keep a caller with only the `run` role from
// choosing a program or a host. An *origin* is a set of flags that says who chose a value:
// `supplied` for any caller, and in addition `number` (a number or date) or `word` (anything else)
// if the caller has only `run`. A value with `number` or `word` is *restricted*: it may be used
// only as data. If the workflow's `allowed_params` or `open_params` admit the value, `listed`
// replaces these two flags, and lifts the restriction within that workflow.
//
// A derived value has the flags of everything that it has read. What a program computes cannot be
// tracked, so a job's output inherits an origin only if it visibly repeats an input
// (`repeats_input`).
//
// An *outline* is an evaluated string with a marker byte in place of each restricted value. It
// shows where in a command or a URL the value lands, which access/restricted_use.hpp then judges.
namespace tutti::model::origin {

namespace {

bool is_letter_or_digit(char c) {
  return is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z')
         || static_cast<unsigned char>(c) >= 0x80;
}

bool has_only_letters_digits_and(std::string_view text, std::string_view others) {
  return std::ranges::all_of(text, [&](char c) {
    return is_letter_or_digit(c) || others.find(c) != std::string_view::npos;
  });
}

bool is_map_value(const value& x) {
  return x.as<string_map>() || x.as<value_map>() || x.as<param_map>();
}

/// Empty for numbers, booleans and maps.
std::span<const std::string> strings_in(const value& x) {
  if (const auto* text = x.as<std::string>())
    return {text, 1};
  if (const auto* list = x.as<std::vector<std::string>>())
    return *list;
  return {};
}

/// `20260131`, or `2026-01-31` with an optional time.
bool is_date_string(std::string_view text) {
  if (!text.starts_with("19") && !text.starts_with("20"))
    return false;
  if (text.size() == 8)
    return digits_at(text, 0) == 8;
  if (text.size() < 10 || digits_at(text, 0) != 4 || text[4] != '-' || digits_at(text, 5) != 2
      || text[7] != '-' || digits_at(text, 8) != 2)
    return false;
  return text.size() == 10
         || (text[10] == 'T' && text.find_first_not_of("0123456789:.+-Z", 11) == std::string::npos);
}

/// `eu` is part of `data/eu.csv`, but not of `europe`.
bool contains_as_part(std::string_view text, std::string_view part) {
  const auto continues = [&](std::size_t at) {
    return at < text.size() && is_letter_or_digit(text[at]);
  };
  for (auto at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
    if ((at == 0 || !continues(at - 1)) && !continues(at + part.size()))
      return true;
  return false;
}

/// Adds the strings of a value at any depth, with the keys of its maps.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a value is limited
void collect_strings(const value& x, std::vector<std::string_view>& out) {
  for (const auto& text : strings_in(x))
    out.emplace_back(text);
  if (const auto* pairs = x.as<string_map>())
    for (const auto& [key, text] : *pairs) {
      out.emplace_back(key);
      out.emplace_back(text);
    }
  if (const auto* entries = x.as<value_map>())
    for (const auto& [key, content] : *entries) {
      out.emplace_back(key);
      collect_strings(content, out);
    }
  if (const auto* entries = x.as<param_map>())
    for (const auto& [key, entry] : *entries) {
      out.emplace_back(key);
      if (const auto& content = entry.evaluated_result ? entry.evaluated_result : entry.literal)
        collect_strings(*content, out);
    }
}

/// Whether a reported string contains the input, or an item of it if it is a list. For the input
/// `eu`, `/data/eu.csv` and `region eu` repeat it, and `europe` does not.
bool repeats_input(std::span<const std::string_view> reported, const value& input) {
  // Two kinds of value are not compared, and count as repeating the input: a long list, whose pages
  // cannot be read here, and one whose search for each item would hold up the shard.
  constexpr std::size_t searched_bytes_max = 50'000'000;
  const auto items = strings_in(input);
  std::size_t bytes = 0;
  for (const auto text : reported)
    bytes += text.size() + 1;
  if (bytes * items.size() > searched_bytes_max)
    return true;
  return std::ranges::any_of(reported, [&](std::string_view text) {
    return text.starts_with(paged_list_prefix) || std::ranges::any_of(items, [&](const auto& item) {
             return !item.empty() && contains_as_part(text, item);
           });
  });
}

} // namespace

param_origin restricted(const value& x) {
  // Numbers and booleans have no strings, so they pass the test for dates too.
  const auto is_number = !is_map_value(x) && std::ranges::all_of(strings_in(x), is_date_string);
  return is_number ? supplied | number : supplied | word;
}

param_origin as_listed(param_origin x) {
  x &= ~special;
  return is_restricted(x) ? (x & ~(number | word)) | listed : x;
}

param_origin passed_on(param_origin x, const value& content) {
  return (x & listed) == 0 ? x : (x & ~listed) | restricted(content);
}

param_origin by_content(const value& reported, const param_map& inputs) {
  std::vector<std::string_view> strings;
  collect_strings(reported, strings);
  param_origin out = 0;
  // Inputs with only the flag `number` are skipped, so a repeated number or date is not restricted.
  for (const auto& [name, input] : inputs)
    if ((input.origin & (word | listed)) != 0 && input.evaluated_result
        && repeats_input(strings, *input.evaluated_result))
      out |= input.origin;
  return out;
}

bool is_plain_word(std::string_view text) {
  // `-5` is a number, but `-v` is an option. A leading `@` makes tools such as curl read a file,
  // and a leading `/` or a `..` leaves the directory that the author has chosen.
  const auto is_option = text.starts_with('-') && digits_at(text, 1) == 0;
  return !is_option && !text.starts_with('@') && !text.starts_with('/')
         && text.find("..") == std::string_view::npos
         && has_only_letters_digits_and(text, "_.,:/@+-");
}

bool is_plain_value(const value& x) {
  return !is_map_value(x) && std::ranges::all_of(strings_in(x), is_plain_word);
}

bool is_inert_text(std::string_view text) {
  return has_only_letters_digits_and(text, "_.,:/@+-=% ");
}

bool is_inert_value(const value& content) {
  std::vector<std::string_view> strings;
  collect_strings(content, strings);
  return std::ranges::all_of(strings, is_inert_text);
}

bool is_decimal_number(std::string_view text) {
  text.remove_prefix(text.starts_with('-') ? 1 : 0);
  const auto whole = digits_at(text, 0);
  return whole > 0
         && (whole == text.size()
             || (text[whole] == '.' && whole + 1 + digits_at(text, whole + 1) == text.size()));
}

bool is_listed(const access_control& lists, std::string_view name, const value* content) {
  return std::ranges::count(lists.open_params, name) > 0
         || (lists.allowed_params && std::ranges::count(*lists.allowed_params, name) > 0 && content
             && is_plain_value(*content));
}

std::string marker_for(const value& x, param_origin from) {
  const auto strings = strings_in(x);
  if ((from & word) == 0 || (strings.empty() && !is_map_value(x)))
    return {marker::number};
  if (is_map_value(x) || !std::ranges::all_of(strings, is_inert_text))
    return {marker::any_text};
  // An unquoted value with a space splits into several arguments, so the outline shows two words.
  const auto has_space = [](const std::string& text) { return text.find(' ') < text.size(); };
  if (std::ranges::any_of(strings, has_space))
    return {marker::word, ' ', marker::word};
  return {marker::word};
}

bool has_marker(std::string_view text) {
  return text.find_first_of(marker::all) != std::string_view::npos;
}

/// The keys of a `string_map` can contain references, and therefore markers. Those of a `value_map`
/// are the names of params, which are never interpolated.
bool has_marker(const value& outline) {
  if (const auto* pairs = outline.as<string_map>())
    return std::any_of(pairs->begin(), pairs->end(),
                       [](const auto& x) { return has_marker(x.first) || has_marker(x.second); });
  if (const auto* entries = outline.as<value_map>())
    return std::any_of(entries->begin(), entries->end(),
                       [](const auto& x) { return has_marker(x.second); });
  return std::ranges::any_of(strings_in(outline), [](const auto& x) { return has_marker(x); });
}

} // namespace tutti::model::origin
