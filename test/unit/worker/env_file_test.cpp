#include "actors/executors/files/env_file.hpp"

#include <doctest/doctest.h>

namespace tutti::test {

TEST_CASE("a .env file over a limit is an error, and loses no variable") {
  std::string text;
  for (int number = 0; number < 1000; ++number)
    text += "A=1\n";
  CHECK(files::parse_env_file(text, {}).has_value());
  CHECK_FALSE(files::parse_env_file(text + "B=1", {}).has_value());
  CHECK_FALSE(files::parse_env_file("A=" + std::string(70'000, 'x'), {}).has_value());
}

} // namespace tutti::test
