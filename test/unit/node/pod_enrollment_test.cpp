#include "actors/api/services/client_registry.hpp"
#include "actors/executors/pool/pod_token.hpp"
#include "actors/node/node.hpp"
#include "test/support/process.hpp"

#include <doctest/doctest.h>

using namespace tutti;

TEST_CASE("the token of a pod works until the overlap of its CA ends") {
  const tutti::test::temporary_folder data;
  config::node_options options;
  options.data = data.path();
  options.shards = 1;
  options.kubernetes_api = "none";
  const auto node = actors::node::start(options);
  REQUIRE_MESSAGE(node, (node ? "" : node.error().message));
  REQUIRE((*node)->wait_until_serving(std::chrono::seconds{60}));
  const actors::client_registry clients{(*node)->records()};
  const auto new_secret = [&] {
    return actors::parse_pod_token(clients.make_pod_token("grant", 0).value()).value().join.secret;
  };
  const auto request = link::make_key_request().value().request;
  const auto before = new_secret();
  REQUIRE(actors::rotate_client_authority(*(*node)->records(), 1, 100, 0));
  const auto certificate = clients.enrol_executor(before, request, 99).value();
  const auto trust = clients.trust({}, 100).value();
  CHECK(trust.admits(trust.describe(certificate).value(), 100));
  CHECK(clients.enrol_executor(before, request, 100).error().code == ec::unauthorized);
  CHECK(clients.enrol_executor(new_secret(), request, 100));
}
