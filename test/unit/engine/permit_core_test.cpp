#include "runtime/engine/entities/permit/entity.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "test/support/engine_world.hpp"
#include "test/support/old_permits.hpp"

using namespace tutti;
using namespace tutti::engine;

namespace {

/// The queues alone, as before the hand-over: steps are numbers, and what they are told is a list.
class permits {
public:
  permits() {
    around_.rows = &rows;
  }

  test::map_rows rows;
  std::vector<std::int64_t> given; ///< steps, in the order in which they were told
  int rounds = 0;                  ///< messages that the permits sent themselves

  void ask(std::int64_t step, const std::vector<std::string>& tags,
           const std::vector<std::int64_t>& above = {}) {
    ask_permits wish{name(step), {}, {}};
    for (auto& tag : tags)
      wish.tags.push_back({tag, std::nullopt, 0});
    for (auto x : above)
      wish.above.push_back(name(x));
    handle(wish);
  }

  /// The step brings the limit of its only tag, chosen at `time`.
  void ask_with(std::int64_t step, const std::string& tag, std::int64_t most, time_ms time) {
    handle(ask_permits{name(step), {{tag, most, time}}, {}});
  }

  void give_back(std::int64_t step) { handle(return_permits{name(step)}); }

  void limit(const std::string& tag, std::int32_t most) {
    change_tag_permit order;
    order.request.tag = tag;
    order.request.max_allowed = most;
    order.author = {"ann", {}, false};
    handle(order);
  }

  void unlimit(const std::string& tag) {
    change_tag_permit order;
    order.request.tag = tag;
    order.remove = true;
    handle(order);
  }

  tag_use use(const std::string& tag) {
    auto row = rows.get(rows::tag_use(tag));
    return *row ? *model::decode<tag_use>(**row) : tag_use{};
  }

  std::optional<answer> said;

private:
  static attempt_name name(std::int64_t step) { return {step_entity("w", step, 1, "s"), 1}; }

  template <class T>
  void handle(T what) {
    auto mem = load_permits(permits_entity(), rows);
    REQUIRE(mem);
    auto out = test::decide_before_hand_over(*mem, typed_message{std::move(what)}, around_);
    REQUIRE(out);
    said = out->answer;
    for (auto& x : out->rows)
      if (x.value)
        rows.items[x.key] = *x.value;
      else
        rows.items.erase(x.key);
    auto again = false;
    for (auto& x : out->sends)
      if (x.to.kind == entity_kind::permits)
        again = true;
      else
        given.push_back(x.to.instance_id);
    if (!again)
      return;
    ++rounds;
    if (between)
      std::exchange(between, nullptr)();
    handle(resume_entity{});
  }

  surroundings around_;

public:
  /// Happens before the permits hear of themselves for the first time.
  std::function<void()> between;
};

using steps = std::vector<std::int64_t>;

} // namespace

TEST_CASE("a tag without a limit is given to everybody, and leaves no row behind") {
  permits p;
  for (auto i = 1; i <= 3; ++i)
    p.ask(i, {"t"});
  CHECK(p.given == steps{1, 2, 3});
  CHECK(p.use("t").used == 3);
  for (auto i = 1; i <= 3; ++i)
    p.give_back(i);
  CHECK(p.rows.items.size() == 1); // the number of the last request
}

TEST_CASE("a new limit takes nothing from holders") {
  permits p;
  for (auto i = 1; i <= 3; ++i)
    p.ask(i, {"t"});
  p.limit("t", 2);
  p.ask(4, {"t"});
  p.give_back(1);
  CHECK(p.given == steps{1, 2, 3});
  p.give_back(2);
  CHECK(p.given == steps{1, 2, 3, 4});
}

TEST_CASE("without its limit a tag is there for all who wait") {
  permits p;
  p.limit("t", 0);
  p.ask(1, {"t"});
  p.ask(2, {"t"});
  CHECK(p.given.empty());
  p.unlimit("t");
  CHECK(p.given == steps{1, 2});
}

TEST_CASE("repeated words change nothing but that the step hears again of what it has") {
  permits p;
  p.limit("t", 1);
  p.ask(1, {"t", "t"});
  p.ask(1, {"t"});
  p.ask(2, {"t"});
  p.ask(2, {"t"});
  CHECK(p.given == steps{1, 1});
  CHECK(p.use("t").used == 1);
  CHECK(p.use("t").waiting == 1);
  p.give_back(1);
  p.give_back(1);
  CHECK(p.given == steps{1, 1, 2});
  CHECK(p.use("t").used == 1);
}

TEST_CASE("who gives several tags back lets the oldest request go on first") {
  permits p;
  p.limit("a", 1);
  p.limit("b", 1);
  p.ask(1, {"a", "b"});
  p.ask(2, {"b"});
  p.ask(3, {"a", "b"});
  p.ask(4, {"a"});
  p.give_back(1);
  CHECK(p.given == steps{1, 2, 4});
  p.give_back(4);
  CHECK(p.given == steps{1, 2, 4});
  p.give_back(2);
  CHECK(p.given == steps{1, 2, 4, 3});
}

TEST_CASE("of the limits that steps bring the newest counts, and one of a client before it") {
  permits p;
  p.ask_with(1, "t", 1, 10);
  p.ask_with(2, "t", 1, 10);
  CHECK(p.given == steps{1});
  p.ask_with(3, "t", 3, 20);
  CHECK(p.given == steps{1, 2, 3});
  p.ask_with(4, "t", 9, 10);
  CHECK(p.given == steps{1, 2, 3});
  p.limit("t", 4);
  CHECK(p.given == steps{1, 2, 3, 4});
}

TEST_CASE("a step above gives up what a step below it needs, and keeps the rest") {
  permits p;
  p.limit("t", 1);
  p.ask(1, {"t", "u"});
  p.ask(2, {"t"});
  p.ask(3, {"t"}, {1});
  // The line counts for it as for all others.
  CHECK(p.given == steps{1, 2});
  CHECK(p.use("u").used == 1);
  p.give_back(2);
  CHECK(p.given == steps{1, 2, 3});
  p.give_back(1);
  CHECK(p.use("t").used == 1);
  CHECK(p.use("u").used == 0);
}

TEST_CASE("a long line goes on piece by piece, in its order") {
  permits p;
  p.limit("t", 0);
  steps all;
  for (auto i = 1; i <= 1000; ++i) {
    p.ask(i, {"t"});
    all.push_back(i);
  }
  // Who comes meanwhile stands behind them, and who leaves is not told.
  p.between = [&] {
    p.ask(1001, {"t"});
    p.give_back(1000);
  };
  p.limit("t", 5000);
  CHECK(p.rounds >= 2);
  all.back() = 1001;
  CHECK(p.given == all);
  CHECK(p.use("t").waiting == 0);
}

TEST_CASE("a release looks at no more of a line than it lets go on") {
  permits p;
  p.limit("t", 1);
  for (auto i = 1; i <= 500; ++i)
    p.ask(i, {"t"});
  p.give_back(1);
  CHECK(p.given == steps{1, 2});
  CHECK(p.rounds == 0);
}

TEST_CASE("a limit has a timeline of who changed it") {
  permits p;
  p.limit("t", 1);
  p.limit("t", 2);
  REQUIRE(p.said);
  auto& now = std::get<tag_permit_changed>(*p.said).what;
  REQUIRE(now.timeline->events.size() == 2);
  CHECK(now.timeline->events[0].message == "User [ann] created the tag permit with limit [1]");
  CHECK(now.timeline->events[1].message
        == "User [ann] updated the tag permit to the new limit [2]");
}
