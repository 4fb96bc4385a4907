#include "runtime/jobs/pool/messages.hpp"

#include <doctest/doctest.h>

using tutti::jobs::pool::check_executor_release;

TEST_CASE("an executor from before the previous release is rejected, with the remedy") {
  for (const std::string version : {"0.2.0", "0.5.0", "0.5.0-dev"}) {
    const auto checked = check_executor_release(version);
    REQUIRE_FALSE(checked);
    CHECK(checked.error().message.starts_with("this executor runs release " + version));
    CHECK(checked.error().message.ends_with("stopped upgrade"));
  }
  for (const std::string version : {"0.6.0", "0.7.0-dev", "0.10.0", "1.0.0"})
    CHECK_MESSAGE(check_executor_release(version), version);
}
