#include "tools/ctl/shell/words.hpp"

#include "runtime/base/text.hpp"

#include <utility>

namespace tutti::ctl {

std::string take_first_word(std::string_view& line) {
  line = trimmed(line);
  std::string word{line.substr(0, line.find_first_of(" \t\r\n"))};
  line = trimmed(line.substr(word.size()));
  return word;
}

result<std::vector<std::string>> split_shell_words(std::string_view line) {
  std::vector<std::string> words;
  auto in_word = false;
  char quote = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const auto c = line[i];
    if (quote == 0 && trimmed(line.substr(i, 1)).empty()) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true))
      words.emplace_back();
    const auto next = line.substr(i + 1, 1);
    const auto escapable = quote == 0 || (quote == '"' && (next == "\"" || next == "\\"));
    if (c == '\\' && !next.empty() && escapable)
      words.back() += line[++i];
    else if (c == quote)
      quote = 0;
    else if (quote == 0 && (c == '"' || c == '\''))
      quote = c;
    else
      words.back() += c;
  }
  if (quote != 0)
    return bad_request(std::string{"the quote "} + quote + " is not closed");
  return words;
}

std::vector<std::string> split_sql_line(std::string_view line) {
  std::vector<std::string> words;
  while (line.starts_with("--") && !line.starts_with("-- ")) {
    words.push_back(take_first_word(line));
    if (words.back().find('=') == std::string::npos && !line.empty())
      words.push_back(take_first_word(line));
  }
  // No statement begins with a quote, so one around all of it is the habit of other shells.
  if (line.size() > 1 && line.front() == line.back() && (line[0] == '"' || line[0] == '\''))
    line = line.substr(1, line.size() - 2);
  if (!line.empty())
    words.insert(words.end(), {"--", std::string{line}});
  return words;
}

} // namespace tutti::ctl
