#include "runtime/base/error_excerpt.hpp"
#include "runtime/base/log_line.hpp"
#include "test/support/places.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

using namespace tutti;

TEST_CASE("the excerpts of recorded failures show their errors") {
  for (const std::string set : {"first", "second", "third"}) {
    std::ostringstream text;
    text
      << std::ifstream{tutti::test::in_sources("test/fixtures/failures/" + set + ".json")}.rdbuf();
    const auto failures = boost::json::parse(text.str()).as_array();
    REQUIRE(failures.size() >= 30);
    for (const auto& failure : failures) {
      const auto field = [&](const char* name) {
        return std::string{failure.at(name).as_string()};
      };
      const auto excerpt = error_excerpt(field("stdout"), field("stderr"));
      INFO(field("name"), ": ", excerpt);
      CHECK(excerpt.find(field("error")) != std::string::npos);
    }
  }
}

TEST_CASE("an error that a script has tolerated does not hide its last statement") {
  std::string log = "rm: cannot remove 'a'\n";
  CHECK(error_excerpt("", log + "only 3 rows\n") == "rm: cannot remove 'a' | only 3 rows");
  for (auto count = 0; count < 30; ++count)
    log += "loading\n";
  CHECK(error_excerpt("", log + "only 3 rows\n") == "only 3 rows");
}

TEST_CASE("an excerpt has neither the timestamp nor its separator") {
  CHECK(error_excerpt("2027-01-02 12:21:47,224 - ERROR - no rows\n", "") == "ERROR - no rows");
}

TEST_CASE("ordinary output is no excerpt") {
  CHECK(error_excerpt("", "") == "");
  CHECK(error_excerpt("loading\n0 failed\n", "+ false\n\n") == "");
}

TEST_CASE("an excerpt is one bounded line of valid text") {
  CHECK(error_excerpt("", "\x1b[31merror\x1b[0m: a\xff\tb\r\n") == "error: a? b");
  CHECK(error_excerpt("", std::string(100'000, 'x')).size() == excerpt_characters_max + 3);
  CHECK(error_excerpt("error: old\n" + std::string(excerpt_input_bytes_max, ' '), "") == "");
}

TEST_CASE("a log search finds failures, but not counters, paths and lower levels") {
  for (const std::string line :
       {"Traceback (most recent call last):", "ValueError: x", "sh: x: not found",
        "a: Permission denied", "panic: nil map", R"({"level":"error","msg":"x"})"})
    CHECK_MESSAGE(find_error(line) != std::string::npos, line);
  for (const std::string line :
       {"errors=0", "error_rate 0.1", "wrote logs/error.log", "3 passed, 0 failed", "failed: 0",
        "INFO cache not found", R"({"error": null})", "HTTP status 200", "exit code 0", ""})
    CHECK_MESSAGE(find_error(line) == std::string::npos, line);
}
