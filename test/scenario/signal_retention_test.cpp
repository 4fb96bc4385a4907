#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/engine/entities/signal/search.hpp"
#include "test/scenario/support/world.hpp"

/// Old instances of signals go (decision 16).
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr std::int64_t day = 24 * 3600;

std::string numbered(int i) {
  return R"({"i": )" + std::to_string(i) + "}";
}

/// Announces instances with the params i = `from` … `to`.
void announce_some(world& w, int from, int to) {
  for (auto i = from; i <= to; ++i)
    w.announce("s", numbered(i));
}

} // namespace

TEST_CASE("instances go when they are old, with all that finds them; the newest stay") {
  world w;
  w.options().signal_retention_ms = 400 * day * 1000;
  w.options().signals_kept = 2;
  announce_some(w, 1, 5);
  w.pass(399 * day);
  CHECK(w.rows_of('n') == 5);
  w.pass(8 * day);
  CHECK(w.rows_of('n') == 2);
  CHECK(w.rows_of('r') == 2);
  CHECK(w.rows_of('v') == 2);
  CHECK(w.signal("s").at("seq_id") == 5);
  CHECK(w.rows_of('T') == 0);
}

TEST_CASE("what was forgotten can be announced again, what is kept cannot") {
  world w;
  w.options().signal_retention_ms = 400 * day * 1000;
  w.options().signals_kept = 1;
  announce_some(w, 1, 2);
  w.pass(407 * day);
  CHECK(w.announce("s", numbered(2)) == 0);
  CHECK(w.announce("s", numbered(1)) == 3);
}

TEST_CASE("an instance goes for its own age, however many there are") {
  world w;
  w.options().signal_retention_ms = 400 * day * 1000;
  w.options().signals_kept = 1;
  w.options().deletion_rows_max = 3;
  announce_some(w, 1, 10);
  w.pass(300 * day);
  announce_some(w, 11, 20);
  w.pass(107 * day);
  CHECK(w.rows_of('n') == 10);
  w.pass(300 * day);
  CHECK(w.rows_of('n') == 1);
}

TEST_CASE("a shorter retention holds from the next announcement on") {
  world w;
  w.options().signals_kept = 1;
  announce_some(w, 1, 5);
  w.options().signal_retention_ms = day * 1000;
  announce_some(w, 6, 6);
  w.pass(2 * day);
  CHECK(w.rows_of('n') == 1);
  CHECK(w.rows_of('T') == 0);
}

TEST_CASE("a shorter retention reaches idle signals and triggers") {
  constexpr auto signals = 80;
  for (const std::int64_t days : {0, 400}) {
    world w;
    const auto set_retention = [&](std::int64_t kept_days) {
      w.options().signal_retention_ms = kept_days * day * 1000;
      for (shard_no shard = 0; shard < w.options().shards; ++shard)
        w.post(census_entity(shard), make_message(resume_entity{}));
      w.settle();
      w.pass(60);
    };
    w.options().signals_kept = 1;
    set_retention(days);
    w.push(one_noop(), {.triggers = R"([{"definitions": {"s0": {}, "other": {}}}])"});
    for (auto i = 0; i < 2 * signals; ++i)
      w.announce("s" + std::to_string(i / 2), numbered(i));
    w.pass(290 * day);
    set_retention(300);
    CHECK(w.rows_of('n') == 2 * signals);
    CHECK(w.rows_of('c') == 2);
    w.pass(16 * day);
    CHECK(w.rows_of('n') == signals);
    CHECK(w.rows_of('c') == 1);
    CHECK(w.rows_of('T') == 0);
  }
}

TEST_CASE("no event expires while the node is unsure of the cluster's retention") {
  world w;
  w.options().signals_kept = 1;
  w.options().signal_retention_ms = day * 1000;
  w.push(one_noop(), {.triggers = R"([{"definitions": {"s": {}, "other": {}}}])"});
  announce_some(w, 1, 5);
  w.options().retention_delay_ms = [] { return day * 1000; };
  w.pass(5 * day);
  CHECK(w.rows_of('n') == 5);
  CHECK(w.rows_of('c') == 5);
  w.options().retention_delay_ms = [] { return 0; };
  w.pass(2 * day);
  CHECK(w.rows_of('n') == 1);
  CHECK(w.rows_of('c') == 1);
}

TEST_CASE("a retention of zero keeps all") {
  world w;
  w.options().signals_kept = 1;
  w.options().signal_retention_ms = 0;
  announce_some(w, 1, 5);
  w.pass(5000 * day);
  CHECK(w.rows_of('n') == 5);
}

TEST_CASE("a step that has matched an instance knows its params when that is gone") {
  world w;
  w.options().signals_kept = 1;
  w.options().signal_retention_ms = 2 * day * 1000;
  announce_some(w, 1, 2);
  w.push(one_noop(R"~(params: {"!got<long>": "params.getFromSignalDependency('0', 'i')"})~"),
         {.dependencies
          = {{"a", R"([{"name": "s", "match_params": {"i": {"param": {"type": "LONG", "value": 1},
                 "operator": "="}}}, {"name": "t"}])"}}});
  w.start();
  w.pass(3 * day);
  CHECK(w.rows_of('n') == 1);
  w.announce("t");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.step_param("a", "got") == "1");
}

TEST_CASE("a search whose best match was forgotten meanwhile begins anew") {
  world w;
  announce_some(w, 1, 3);
  auto id = signal_entity("s");
  watch_signal wanted;
  signal_search search{3, {rows::signal_instance("s", 1)}, 7};
  auto page = search_on(wanted, search, w.reader().of(id), "s");
  REQUIRE(page);
  CHECK(!page->over);
  CHECK(search.best == 0);
  page = search_on(wanted, search, w.reader().of(id), "s");
  REQUIRE(page);
  REQUIRE(page->found);
  CHECK(page->found->what.seq_id == 3);
}
