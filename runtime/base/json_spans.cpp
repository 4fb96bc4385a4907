#include "runtime/base/json_spans.hpp"

namespace tutti {

namespace {

bool is_json_blank(char byte) {
  return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

void skip_json_blanks(std::string_view& text) {
  while (!text.empty() && is_json_blank(text.front()))
    text.remove_prefix(1);
}

} // namespace

bool take_json_punctuation(std::string_view& text, char token) {
  skip_json_blanks(text);
  const auto is_found = text.starts_with(token);
  text.remove_prefix(is_found ? 1 : 0);
  return is_found;
}

std::optional<std::string_view> take_json_span(std::string_view& text) {
  skip_json_blanks(text);
  std::size_t depth = 0;
  auto is_in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto byte = text[at];
    const auto closes = byte == ']' || byte == '}';
    if (byte == '"') {
      is_in_string = !is_in_string;
    } else if (is_in_string) {
      at += byte == '\\' ? 1 : 0;
    } else if (depth == 0 && (closes || byte == ',' || byte == ':' || is_json_blank(byte))) {
      const auto span = text.substr(0, at);
      text.remove_prefix(at);
      return at == 0 ? std::nullopt : std::optional{span};
    } else if (closes) {
      --depth;
    } else if (byte == '[' || byte == '{') {
      ++depth;
    }
  }
  return std::nullopt;
}

} // namespace tutti
