#include "runtime/base/masker.hpp"

#include "runtime/base/base64.hpp"
#include "runtime/base/text.hpp"

#include <algorithm>
#include <cstdint>

namespace tutti {

namespace {

std::size_t first_pair_of(std::string_view text) {
  return std::size_t{static_cast<unsigned char>(text[0])} << 8U
         | static_cast<unsigned char>(text[1]);
}

std::string as_hex_digits(std::uint32_t x, std::size_t count) {
  std::string out(count, '0');
  for (; count > 0; x >>= 4U)
    out[--count] = "0123456789abcdef"[x & 15U];
  return out;
}

/// Takes the first character of UTF-8 off `text`, and returns it as `\u` escapes.
std::string take_unicode_escape(std::string_view& text) {
  std::uint32_t code = static_cast<unsigned char>(text[0]);
  const std::size_t size = code < 0xC0 ? 1 : code < 0xE0 ? 2 : code < 0xF0 ? 3 : 4;
  if (size > 1)
    code &= 0x7FU >> size;
  for (const auto c : text.substr(1, size - 1))
    code = code << 6U | (static_cast<unsigned char>(c) & 0x3FU);
  text.remove_prefix(std::min(size, text.size()));
  if (code < 0x10000)
    return "\\u" + as_hex_digits(code, 4);
  code -= 0x10000;
  return "\\u" + as_hex_digits(0xD800 + (code >> 10U), 4) + "\\u"
         + as_hex_digits(0xDC00 + (code & 0x3FFU), 4);
}

/// Writers of JSON differ in what they escape: `also` names further characters.
std::string json_spelling(std::string_view text, bool ascii_only, std::string_view also) {
  constexpr std::string_view plain = "\"\\\b\f\n\r\t/";
  constexpr std::string_view letters = "\"\\bfnrt/";
  std::string out;
  while (!text.empty()) {
    const auto c = text[0];
    const auto code = static_cast<unsigned char>(c);
    const auto escaped = code < 0x20 || c == '"' || c == '\\' || (ascii_only && code >= 0x80)
                         || also.find(c) != std::string_view::npos;
    const auto letter = plain.find(c);
    if (escaped && letter == std::string_view::npos) {
      out += take_unicode_escape(text);
      continue;
    }
    out += escaped ? std::string{'\\', letters[letter]} : std::string{c};
    text.remove_prefix(1);
  }
  return out;
}

std::string url_spelling(std::string_view text, std::string_view kept, std::string_view blank) {
  std::string out;
  for (const auto c : text)
    if (is_digit(c) || (lower(c) >= 'a' && lower(c) <= 'z')
        || kept.find(c) != std::string_view::npos)
      out += c;
    else if (c == ' ')
      out += blank;
    else
      out.append("%").append(upper(as_hex_digits(static_cast<unsigned char>(c), 2)));
  return out;
}

/// With `escape` before each of the `special` characters.
std::string quoted_spelling(std::string_view text, std::string_view special,
                            std::string_view escape) {
  std::string out;
  for (const auto c : text)
    out.append(special.find(c) == std::string_view::npos ? "" : escape).push_back(c);
  return out;
}

void add_base64_spellings(std::string_view value, std::vector<std::string>& out) {
  constexpr std::size_t telling_chars = 8;
  const auto add = [&](std::string part) {
    if (part.size() >= telling_chars)
      out.push_back(std::move(part));
  };
  const auto whole = to_base64(value);
  add(whole);
  // Lines as `base64` and `openssl` break them. What follows the value changes the last characters.
  for (const auto& text : {whole, whole.substr(0, value.size() * 4 / 3)})
    for (const auto line_chars : {std::size_t{76}, std::size_t{64}})
      for (std::size_t at = 0; at < text.size(); at += line_chars)
        add(text.substr(at, line_chars));
  // Within a longer text, such as `user:password`, the value has one of three alignments.
  for (std::size_t skip = 0; skip < 3; ++skip) {
    const auto rest = value.substr(skip);
    add(to_base64(rest).substr(0, rest.size() * 4 / 3));
  }
}

void add_spellings(std::string_view value, std::vector<std::string>& out) {
  out.emplace_back(value);
  if (trimmed(value).size() >= masked_min_bytes)
    value = trimmed(value);
  out.emplace_back(value);
  for (const auto ascii_only : {false, true})
    for (const auto* also : {"", "/", "<>&", "<>&='"})
      out.push_back(json_spelling(value, ascii_only, also));
  for (const auto* kept : {"-_.~", "-_.~/", "-_.*", "-_.~!*'()"})
    for (const auto* blank : {"%20", "+"})
      out.push_back(url_spelling(value, kept, blank));
  // As Python's `repr`, a trace of bash, and SQL quote it.
  out.push_back(quoted_spelling(value, "\\", "\\"));
  out.push_back(quoted_spelling(value, "\\'", "\\"));
  out.push_back(quoted_spelling(value, "'", "'\\'"));
  out.push_back(quoted_spelling(value, "'", "'"));
  add_base64_spellings(value, out);
  for (std::size_t at = 0; at < value.size();) {
    const auto end = std::min(value.find_first_of("\r\n", at), value.size());
    if (const auto line = trimmed(value.substr(at, end - at)); line.size() >= masked_min_bytes)
      out.emplace_back(line);
    at = end + 1;
  }
}

/// The size of the longest pattern that `text` begins with, or 0.
std::size_t longest_pattern(const std::vector<std::string>& sorted, std::string_view text) {
  while (text.size() >= masked_min_bytes) {
    const auto above = std::upper_bound(sorted.begin(), sorted.end(), text);
    if (above == sorted.begin())
      break;
    const auto& below = *(above - 1);
    if (text.starts_with(below))
      return below.size();
    text = {text.begin(),
            std::mismatch(text.begin(), text.end(), below.begin(), below.end()).first};
  }
  return 0;
}

bool begins_pattern(const std::vector<std::string>& sorted, std::string_view text) {
  const auto above = std::upper_bound(sorted.begin(), sorted.end(), text);
  return above != sorted.end() && above->starts_with(text);
}

} // namespace

masker::masker(const std::vector<std::string>& values) {
  std::vector<std::string> all;
  for (const auto& value : values)
    if (value.size() >= masked_min_bytes)
      add_spellings(value, all);
  if (all.empty())
    return;
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  auto made = std::make_shared<patterns>();
  for (const auto& x : all)
    made->first_pairs.set(first_pair_of(x));
  made->sorted = std::move(all);
  patterns_ = std::move(made);
}

std::string masker::mask(std::string_view text) const {
  masker whole;
  whole.patterns_ = patterns_;
  whole.held_ = text;
  return whole.finish();
}

std::string masker::feed(std::string_view bytes) {
  held_ += bytes;
  return drain(false);
}

std::string masker::finish() {
  return drain(true);
}

std::string masker::drain(bool at_end) {
  std::string out;
  if (!patterns_) {
    out.swap(held_);
    return out;
  }
  out.reserve(held_.size());
  std::size_t at = 0;
  for (; at < held_.size(); ++at) {
    const auto rest = std::string_view{held_}.substr(at);
    if (rest.size() == 1 || patterns_->first_pairs[first_pair_of(rest)]) {
      if (!at_end && begins_pattern(patterns_->sorted, rest))
        break;
      // Values that overlap share one mask, so that no end of either stays readable.
      const auto size = longest_pattern(patterns_->sorted, rest);
      if (size != 0 && at >= covered_)
        out += mask_text;
      covered_ = std::max(covered_, at + size);
    }
    if (at >= covered_)
      out += rest[0];
  }
  held_.erase(0, at);
  covered_ -= std::min(covered_, at);
  return out;
}

} // namespace tutti
