#include "runtime/engine/bookkeeping/index/change_log.hpp"
#include "test/unit/http/api_fixture.hpp"

using namespace tutti;

TEST_CASE("a strict subscription fails at a gap, which a released one reports") {
  test::api_fixture api;
  REQUIRE(api.object("/api/v3/changes?signals=true").at("cursor") == "s0-0-0-0-0");
  const auto rows_of = [&](engine::shard_no shard) -> auto& {
    const auto reader = api.world.reader();
    const auto& rows = dynamic_cast<const test::map_rows&>(reader.rows(shard));
    return const_cast<test::map_rows&>(rows).items;
  };
  rows_of(0)[engine::rows::run_change(1)] = engine::rows::active("a", 1, 1);
  rows_of(1)[engine::rows::run_change(2)] = engine::rows::active("b", 1, 1);
  CHECK(api.object("/api/v3/changes?cursor=0-0-0-0-0").at("missed") == true);
  CHECK(api.get("/api/v3/changes?cursor=0-0-0-0-0&strict=true").reason == "cursor_expired");
  CHECK(api.get("/api/v3/changes?cursor=s0-0-0-0-0&signals=true").reason == "cursor_expired");
  CHECK(api.get("/api/v3/changes?cursor=0-9-2-0-0&strict=true").reason == "cursor_expired");
  CHECK(api.get("/api/v3/changes?cursor=0-9-2-0-0").status == 400);
  CHECK(api.object("/api/v3/changes?cursor=0-0-1-0-0&strict=true").at("cursor") == "0-1-2-0-0");
}
