#include "runtime/views/views.hpp"
#include "test/support/engine_world.hpp"

using namespace tutti;
using namespace tutti::engine;

namespace {

struct two_versions : test::engine_world {
  two_versions() {
    push_version();
    push_version();
  }

  void push_version() { push(R"({"id":"w","steps":[{"step":{"id":"a","type":"NoOp"}}]})"); }

  void activate(const std::string& version) {
    REQUIRE(ask(workflow_entity("w"), change_activation{version, "ann"}));
  }

  void disable() { activate(""); }

  /// 0 if the response has none.
  std::int64_t version_to_enable() {
    const auto why = views::why_workflow(reader(), "w");
    REQUIRE(why);
    const auto* version = why->as_object().if_contains("version_to_enable");
    return version != nullptr ? version->as_int64() : 0;
  }
};

} // namespace

TEST_CASE("enabling a workflow keeps the rollback that preceded its deactivation") {
  two_versions world;
  world.activate("1");
  CHECK(world.version_to_enable() == 0);
  world.disable();
  CHECK(world.version_to_enable() == 1);
  world.disable();
  CHECK(world.version_to_enable() == 1);
  world.activate("2");
  world.disable();
  CHECK(world.version_to_enable() == 2);
}

TEST_CASE("the version to enable is not guessed when the timeline has lost the deactivation") {
  two_versions world;
  world.activate("1");
  for (std::int64_t count = 0; count < notes_kept; ++count)
    world.disable();
  CHECK(world.version_to_enable() == 1);
  world.disable();
  CHECK(world.version_to_enable() == 0);
}
