#include "actors/api/workflows/written_source.hpp"

#include "actors/http/utf8.hpp"
#include "runtime/base/base64.hpp"
#include "runtime/base/md5.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/dsl.hpp"

namespace tutti::http {

namespace {

constexpr std::string_view written_source_mark = "\n# tutti-source: ";

std::optional<std::string> decode_source_field(std::string_view field, std::size_t bytes_max) {
  auto text = from_base64(field);
  return text && !text->empty() && text->size() <= bytes_max && is_utf8(*text) ? text
                                                                               : std::nullopt;
}

} // namespace

std::string with_written_source(std::string yaml, const written_source& source) {
  const auto line = std::string{written_source_mark} + to_base64(source.name) + " "
                    + to_base64(source.text) + " " + md5_hex(yaml) + "\n";
  if (yaml.size() + line.size() <= dsl::size_limit)
    yaml += line;
  return yaml;
}

std::optional<written_source> take_written_source(std::string& yaml) {
  constexpr std::size_t name_bytes_max = 255;
  const auto start = yaml.rfind(written_source_mark);
  if (start == std::string::npos || yaml.size() > dsl::size_limit)
    return std::nullopt;
  auto fields = trimmed(std::string_view{yaml}.substr(start + written_source_mark.size()));
  const auto digest = " " + md5_hex(std::string_view{yaml}.substr(0, start));
  if (!fields.ends_with(digest))
    return std::nullopt;
  fields.remove_suffix(digest.size());
  const auto space = fields.find(' ');
  if (space == std::string_view::npos || fields.find('\n') != std::string_view::npos)
    return std::nullopt;
  auto name = decode_source_field(fields.substr(0, space), name_bytes_max);
  auto text = decode_source_field(fields.substr(space + 1), dsl::size_limit);
  if (!name || !text)
    return std::nullopt;
  yaml.resize(start);
  return written_source{.name = std::move(*name), .text = std::move(*text)};
}

} // namespace tutti::http
