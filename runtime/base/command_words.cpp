#include "runtime/base/command_words.hpp"

#include <utility>

namespace tutti {

std::vector<std::string> command_words(std::string_view line) {
  constexpr std::string_view whitespace = " \t\r\n";
  const auto is_among = [](char c, std::string_view set) {
    return set.find(c) != std::string_view::npos;
  };
  std::vector<std::string> words;
  auto in_word = false;
  char quote = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const auto c = line[i];
    if (quote == 0 && is_among(c, whitespace)) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true))
      words.emplace_back();
    const auto rest = line.substr(i + 1);
    if (c == '\\' && quote != '\'' && !rest.empty()
        && is_among(rest.front(), quote == 0 ? R"( '"\)" : R"("\)"))
      words.back() += line[++i];
    else if (quote != 0 && c == quote)
      quote = 0;
    else if (quote == 0 && (c == '"' || c == '\'') && is_among(c, rest))
      quote = c;
    else
      words.back() += c;
  }
  return words;
}

} // namespace tutti
