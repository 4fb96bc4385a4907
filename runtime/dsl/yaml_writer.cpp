#include "runtime/dsl/yaml_writer.hpp"

#include "runtime/dsl/scalar.hpp"
#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

namespace tutti::dsl {

namespace {

constexpr std::size_t line_width = 100;

bool is_control(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return byte < 0x20 || byte == 0x7F;
}

/// Bytes of characters outside ASCII: some of them are line breaks or not printable in YAML, so
/// texts with any are quoted.
bool is_wide(char c) {
  return static_cast<unsigned char>(c) >= 0x80;
}

/// Whether a text can stand without quotes.
bool is_plain(std::string_view x, bool flow) {
  constexpr std::string_view indicators = "-?:,[]{}#&*!|>'\"%@`";
  if (x.empty() || indicators.find(x.front()) != std::string_view::npos)
    return false;
  if (x.front() == ' ' || x.back() == ' ' || x.back() == ':' || x.starts_with("---")
      || x.starts_with("...") || x == "=" || x == "<<")
    return false;
  if (std::any_of(x.begin(), x.end(), [](char c) { return is_control(c) || is_wide(c); }))
    return false;
  if (x.find(": ") != std::string_view::npos || x.find(" #") != std::string_view::npos)
    return false;
  if (flow && x.find_first_of(",[]{}:?") != std::string_view::npos)
    return false;
  return resolve(x).kind == scalar_kind::text;
}

/// The character at the start if it is outside ASCII and needs an escape, else 0: YAML forbids it,
/// or readers of YAML 1.1 take it for a line break.
unsigned wide_escape_at(std::string_view x) {
  const auto byte = [&](std::size_t i) -> unsigned { return static_cast<unsigned char>(x[i]); };
  if (x.size() >= 2 && byte(0) == 0xC2 && byte(1) >= 0x80 && byte(1) < 0xA0)
    return byte(1);
  if (x.size() < 3 || (byte(0) & 0xF0U) != 0xE0)
    return 0;
  const auto code = (byte(0) & 0xFU) << 12U | (byte(1) & 0x3FU) << 6U | (byte(2) & 0x3FU);
  return code == 0x2028 || code == 0x2029 || code == 0xFEFF || code >= 0xFFFE ? code : 0;
}

std::string quoted_scalar(std::string_view x) {
  constexpr std::string_view hex = "0123456789ABCDEF";
  std::string out = "\"";
  for (std::size_t i = 0; i < x.size(); ++i) {
    const auto c = x[i];
    if (const auto code = wide_escape_at(x.substr(i)); code != 0) {
      out += "\\u";
      for (const auto shift : {12U, 8U, 4U, 0U})
        out += hex[code >> shift & 15U];
      i += code < 0x800 ? 1 : 2;
    } else if (c == '"' || c == '\\')
      (out += '\\') += c;
    else if (c == '\n')
      out += "\\n";
    else if (c == '\t')
      out += "\\t";
    else if (c == '\r')
      out += "\\r";
    else if (is_control(c)) {
      out += "\\x";
      out += hex[static_cast<unsigned char>(c) >> 4];
      out += hex[static_cast<unsigned char>(c) & 15];
    } else
      out += c;
  }
  return out + '"';
}

/// Whether a block text gives it back byte by byte.
bool fits_block(std::string_view x) {
  if (x.find('\n') == std::string_view::npos || x.front() == ' ' || x.front() == '\n'
      || x.ends_with("\n\n") || x.find(" \n") != std::string_view::npos)
    return false;
  for (std::size_t i = 0; i < x.size(); ++i)
    if ((is_control(x[i]) && x[i] != '\n') || wide_escape_at(x.substr(i)) != 0)
      return false;
  return true;
}

bool is_json_text(const boost::json::value& x) {
  return x.is_string() && model::exact_digits(x).empty();
}

std::string flow_text(const boost::json::value& x) {
  std::string parts;
  if (const auto* members = x.if_object()) {
    for (const auto& member : *members)
      parts += (parts.empty() ? "" : ", ") + text_scalar(member.key(), true) + ": "
               + flow_text(member.value());
    return "{" + parts + "}";
  }
  if (const auto* items = x.if_array()) {
    for (const auto& item : *items)
      parts += (parts.empty() ? "" : ", ") + flow_text(item);
    return "[" + parts + "]";
  }
  return is_json_text(x) ? text_scalar(x.get_string(), true) : model::to_text(x);
}

} // namespace

std::string text_scalar(std::string_view x, bool flow) {
  return is_plain(x, flow) ? std::string{x} : quoted_scalar(x);
}

std::size_t yaml_writer::indent() const {
  return depth_.empty() ? 0 : depth_.back();
}

void yaml_writer::line(std::string_view text) {
  out_.append(indent(), ' ');
  out_ += text;
  out_ += '\n';
}

void yaml_writer::scalar(std::string_view key, std::string_view value) {
  line(text_scalar(key) + ": " + std::string{value});
}

void yaml_writer::text(std::string_view key, std::string_view value) {
  if (!fits_block(value))
    return scalar(key, text_scalar(value));
  const auto whole = value.ends_with('\n');
  line(text_scalar(key) + (whole ? ": |" : ": |-"));
  while (!value.empty()) {
    const auto end = std::min(value.find('\n'), value.size());
    if (end > 0)
      out_.append(indent() + 2, ' ').append(value.substr(0, end));
    out_ += '\n';
    value.remove_prefix(std::min(end + 1, value.size()));
  }
}

void yaml_writer::list(std::string_view key, const std::vector<std::string>& items) {
  auto width = indent() + key.size() + 4;
  for (const auto& x : items)
    width += x.size() + 2;
  if (width > line_width)
    return block_list(key, items);
  std::string all;
  for (const auto& x : items)
    all += (all.empty() ? "" : ", ") + x;
  line(text_scalar(key) + ": [" + all + "]");
}

void yaml_writer::value(std::string_view key, const boost::json::value& x) {
  if (is_json_text(x))
    return text(key, x.get_string());
  const auto flow = flow_text(x);
  if (x.is_primitive() || flow.size() == 2
      || (indent() > 0 && indent() + key.size() + flow.size() + 2 <= line_width))
    return scalar(key, flow);
  open(key);
  if (x.is_object())
    for (const auto& member : x.get_object())
      value(member.key(), member.value());
  else
    for (const auto& one : x.get_array())
      item(one);
  close();
}

void yaml_writer::item(const boost::json::value& x) {
  const auto flow = flow_text(x);
  if (!x.is_object() || flow.size() == 2 || indent() + flow.size() + 2 <= line_width)
    return line("- " + flow);
  const auto dash = out_.size() + indent();
  depth_.push_back(indent() + 2);
  for (const auto& member : x.get_object())
    value(member.key(), member.value());
  close();
  out_[dash] = '-';
}

void yaml_writer::block_list(std::string_view key, const std::vector<std::string>& items) {
  line(text_scalar(key) + ":");
  for (const auto& x : items)
    line("  - " + x);
}

void yaml_writer::open(std::string_view key) {
  line(text_scalar(key) + ":");
  depth_.push_back(indent() + 2);
}

void yaml_writer::open_item(std::string_view key) {
  line("- " + text_scalar(key) + ":");
  depth_.push_back(indent() + 4);
}

} // namespace tutti::dsl
