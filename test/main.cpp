#define DOCTEST_CONFIG_IMPLEMENT
#include "test/support/skip.hpp"

#include <doctest/doctest.h>

int main(int argc, char** argv) {
  constexpr int skipped = 77;
  const auto exit_code = doctest::Context{argc, argv}.run();
  const auto has_skips = tutti::test::report_skips();
  return exit_code == 0 && has_skips ? skipped : exit_code;
}
