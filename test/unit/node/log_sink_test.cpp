#include "actors/node/log_sink.hpp"

#include <doctest/doctest.h>

TEST_CASE("values in the log lose their control characters and keep all other text") {
  using tutti::actors::log_value;
  CHECK(log_value("größe") == "größe");
  CHECK(log_value("") == R"("")");
  CHECK(log_value("a\"b") == R"("a'b")");
  CHECK(log_value("a\r\nb\x1B[2J\u009Bx\u2028\x9B") == R"("a  b [2J x ?")");
}
