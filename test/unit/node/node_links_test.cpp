#include "actors/cluster/node_links.hpp"
#include "test/unit/node/stepwise.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <doctest/doctest.h>

namespace tutti {

namespace {

/// Notes the size of each frame.
class measuring_transport final : public link::transport {
public:
  explicit measuring_transport(std::vector<std::size_t>& sizes) : sizes_(sizes) {}

  bool send(link::node_no, link::lane, link::frame_kind, std::string_view payload) override {
    sizes_.push_back(payload.size());
    return true;
  }

  void set_peers(std::vector<link::member_address>, link::node_no) override {}

  std::vector<link::peer_state> peers() const override { return {}; }

  void raise_protocol(std::uint64_t) override {}

  status renew(const link::node_identity&) override { return unit{}; }

private:
  std::vector<std::size_t>& sizes_;
};

struct stopped_clock final : actors::node_clock {
  std::int64_t steady_ms() const override { return 0; }

  std::int64_t wall_ms() const override { return 0; }

  void call_after(std::chrono::milliseconds, std::function<void()>) override {}
};

} // namespace

TEST_CASE("no frame is sent that would end its link, and whoever waits is told") {
  test::stepwise config;
  caf::actor_system system{config};
  std::vector<std::size_t> sizes;
  auto told = ec::ok;
  actors::link_settings settings;
  settings.connect = [&](const auto&, const auto&) {
    return std::unique_ptr<link::transport>{std::make_unique<measuring_transport>(sizes)};
  };
  actors::link_targets targets;
  targets.clock = std::make_shared<stopped_clock>();
  targets.gateway = caf::actor_cast<wire::gateway_actor>(system.spawn(
    [&]() -> caf::behavior { return {[&](const wire::reply& x) { told = x.bad->code; }}; }));
  const auto links = std::make_shared<actors::node_links>(settings, 1);
  REQUIRE(links->open(std::move(targets)));
  const std::string huge(link::hub_options{}.frame_max, 'x');
  const auto request = engine::make_message(engine::delete_workflow{huge});
  CHECK_FALSE(links->news(2, engine::workflow_entity("w"), request));
  CHECK(links->carry(2, 1, engine::workflow_entity("w"), request, 0));
  dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler()).run();
  CHECK(told == ec::too_large);
  CHECK(links->answer(2, 1, {1, nullptr, std::make_shared<const error>(bad_request(huge))}));
  REQUIRE(sizes.size() == 1);
  CHECK(sizes.front() < 1000);
}

} // namespace tutti
