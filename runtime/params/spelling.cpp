#include "runtime/params/spelling.hpp"

#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"
#include "runtime/params/coerce.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <vector>

namespace tutti::params {

namespace {

/// Reads `1.50` or `[1,0.5]`. A caller can send any spelling, so no other string may pass.
std::optional<std::vector<double>> spelled_numbers(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']'))
    text = text.substr(1, text.size() - 2);
  if (text.find_first_not_of("0123456789abcdefABCDEFx_.+-,") != std::string_view::npos)
    return std::nullopt;
  std::vector<double> numbers;
  for (const auto& item : split_list(text, ',')) {
    std::string digits{item};
    std::erase(digits, '_');
    char* end = nullptr;
    numbers.push_back(std::strtod(digits.c_str(), &end));
    if (digits.empty() || *end != '\0')
      return std::nullopt;
  }
  return numbers;
}

} // namespace

bool is_spelling_of(std::string_view text, const model::value& numbers) {
  if (text.empty() || numbers.as<std::string>() != nullptr)
    return false;
  const auto plain = to_text(numbers);
  const auto expected = spelled_numbers(plain);
  return expected && expected == spelled_numbers(text)
         && std::ranges::count(text, ',') == std::ranges::count(plain, ',')
         && text.starts_with('[') == plain.starts_with('[');
}

std::string spelling_of(const model::param& param) {
  const auto* field = param.meta.find(spelling_field);
  const auto& content = param.evaluated_result ? param.evaluated_result : param.literal;
  if (field == nullptr || !content)
    return {};
  const auto text = trimmed(*field, "\"");
  return is_spelling_of(text, *content) ? std::string{text} : std::string{};
}

void set_spelling(model::param& param, std::string_view text) {
  if (!text.empty())
    param.meta.set(std::string{spelling_field}, '"' + std::string{text} + '"');
}

std::string spelled_text(const model::param& param) {
  const auto spelling = spelling_of(param);
  return spelling.empty() ? to_text(*param.evaluated_result) : spelling;
}

} // namespace tutti::params
