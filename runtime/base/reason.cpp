#include "runtime/base/reason.hpp"

#include <functional>
#include <mutex>
#include <set>

namespace tutti {

namespace {

void append_field_string(std::string& out, std::string_view text) {
  constexpr std::string_view hex_digits = "0123456789abcdef";
  out += '"';
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\')
      out.append({'\\', c});
    else if (byte < 0x20U)
      out.append("\\u00").append({hex_digits[byte >> 4U], hex_digits[byte & 0xFU]});
    else
      out += c;
  }
  out += '"';
}

} // namespace

std::string reason_fields(std::initializer_list<reason_field> fields) {
  std::string out;
  for (const auto& [name, value] : fields) {
    out += out.empty() ? '{' : ',';
    append_field_string(out, name);
    out += ':';
    if (const auto* number = std::get_if<std::int64_t>(&value))
      out += std::to_string(*number);
    else
      append_field_string(out, std::get<std::string_view>(value));
  }
  return out.empty() ? out : out + '}';
}

error with_reason(error failure, std::string_view reason,
                  std::initializer_list<reason_field> fields) {
  failure.reason = reason;
  failure.fields = reason_fields(fields);
  return failure;
}

std::string_view intern_reason(std::string_view code) {
  constexpr std::size_t count_max = 1024;
  constexpr std::size_t bytes_max = 128;
  static std::mutex lock;
  static std::set<std::string, std::less<>> known;
  if (code.empty() || code.size() > bytes_max)
    return {};
  const std::lock_guard guard{lock};
  if (const auto found = known.find(code); found != known.end())
    return *found;
  return known.size() < count_max ? std::string_view{*known.emplace(code).first}
                                  : std::string_view{};
}

} // namespace tutti
