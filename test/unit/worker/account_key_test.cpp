#include "actors/executors/scheduler/account_key.hpp"

#include <doctest/doctest.h>

#include <unistd.h>

using namespace tutti;

namespace {

std::string server_url_for_account(std::uint32_t uid) {
  engine::default_environment variables{{"TUTTI_SERVER", "http://localhost"}};
  actors::add_account_secret(variables, "secret");
  actors::apply_account_secret(variables, uid);
  REQUIRE(variables.size() == 1);
  return variables.front().second;
}

} // namespace

TEST_CASE("only a step of another account gets an account key, and none gets the secret") {
  CHECK(server_url_for_account(0) == "http://localhost");
  CHECK(server_url_for_account(::geteuid()) == "http://localhost");
  const auto other = ::geteuid() + 1;
  CHECK(server_url_for_account(other)
        == "http://localhost/account-" + actors::account_key("secret", other));
  CHECK(server_url_for_account(other) != server_url_for_account(other + 1));
}
