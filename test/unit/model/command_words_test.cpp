#include "runtime/base/command_words.hpp"
#include "runtime/base/shell_word.hpp"

#include <doctest/doctest.h>

#include <random>

using tutti::command_words;

TEST_CASE("words that are quoted for a shell are split into the same words") {
  constexpr std::string_view alphabet = "ab-/ \t'\"\\$";
  for (unsigned seed = 1; seed <= 2000; ++seed) {
    std::mt19937 random{seed};
    std::vector<std::string> words(random() % 4);
    std::string line;
    for (auto& word : words) {
      for (auto left = random() % 6; left > 0; --left)
        word += alphabet[random() % alphabet.size()];
      line += std::string(1 + random() % 2, ' ') + tutti::shell_word(word);
    }
    CAPTURE(seed);
    CHECK(command_words(line) == words);
  }
}

TEST_CASE("an unclosed quote and a backslash before a letter are ordinary characters") {
  const std::vector<std::string> words{"/home/o'neil/sh", R"(-a\b)"};
  CHECK(command_words(R"(/home/o'neil/sh -a\b)") == words);
}
