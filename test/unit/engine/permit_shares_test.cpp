#include "runtime/engine/permit/entity.hpp"
#include "runtime/engine/permit/rows.hpp"
#include "test/support/engine_world.hpp"
#include "test/support/share_model.hpp"

#include <set>
#include <utility>

using namespace tutti;

namespace {

/// The tags `a` and `b`, with the same limit.
class modeled_permits : public test::shared_capacity {
public:
  explicit modeled_permits(std::int64_t limit) {
    around_.rows = &rows_;
    around_.now = test::share_model::epoch_ms;
    set_limit("a", limit);
    set_limit("b", limit);
  }

  void set_limit(const std::string& tag, std::int64_t limit) {
    engine::change_tag_permit order;
    order.request.tag = tag;
    order.request.max_allowed = static_cast<std::int32_t>(limit);
    handle(order);
  }

  void set_time(engine::time_ms now) override {
    around_.now = now;
    while (!timers_.empty() && *timers_.begin() <= now)
      handle(engine::timer_fired{engine::timer_kind::permit_hold, 0,
                                 timers_.extract(timers_.begin()).value()});
  }

  void ask(std::int64_t id, const std::string& tags, const engine::job_share& share = {},
           std::int64_t parent = 0) {
    engine::ask_permits request{attempt(id), {}, {}, share};
    for (const auto tag : tags)
      request.tags.push_back({std::string(1, tag), std::nullopt, 0});
    if (parent != 0)
      request.above.push_back(attempt(parent));
    handle(request);
  }

  void submit(std::int64_t id, const engine::job_share& share, test::step_size size) override {
    const auto* own = size == test::step_size::first ? "a" : "b";
    ask(id, size == test::step_size::large ? "ab" : own, share);
  }

  void finish(std::int64_t id) override { handle(engine::return_permits{attempt(id)}); }

  std::vector<std::int64_t> take_started() override { return std::exchange(started_, {}); }

  bool has_timer() const { return !timers_.empty(); }

private:
  static engine::attempt_name attempt(std::int64_t id) {
    return {engine::step_entity("w", id, 1, "s"), 1};
  }

  template <class Message>
  void handle(Message request) {
    auto what = engine::make_message(std::move(request));
    for (auto resumes = true; std::exchange(resumes, false);
         what = engine::make_message(engine::resume_entity{})) {
      auto memory = engine::load_permits(engine::permits_entity(), rows_).value();
      const auto out = engine::decide(memory, *what, around_).value();
      for (const auto& row : out.rows)
        if (row.value)
          rows_.items[row.key] = *row.value;
        else
          rows_.items.erase(row.key);
      for (const auto& timer : out.timers)
        if (timer.arm)
          timers_.insert(timer.due);
        else
          timers_.erase(timer.due);
      for (const auto& sent : out.sends)
        if (sent.to.kind == engine::entity_kind::permits)
          resumes = true;
        else
          started_.push_back(sent.to.instance_id);
    }
    REQUIRE(timers_.size() <= 1);
  }

  test::map_rows rows_;
  engine::surroundings around_;
  std::set<engine::time_ms> timers_;
  std::vector<std::int64_t> started_;
};

using started_steps = std::vector<std::int64_t>;

/// Step 2 holds `b`. The overdue step 3 needs both tags and has reserved `a`, for which 4 waits.
struct reserved_permit : modeled_permits {
  reserved_permit() : modeled_permits(1) {
    ask(1, "a");
    ask(2, "b");
    ask(3, "ab", {.promote_time = test::share_model::epoch_ms});
    ask(4, "a");
    finish(1);
    REQUIRE(take_started() == started_steps{1, 2});
  }
};

} // namespace

TEST_CASE("permits keep the bounds on waits") {
  test::check_share_bounds(
    [](std::int64_t limit) { return std::make_unique<modeled_permits>(limit); }, 15);
}

TEST_CASE_FIXTURE(reserved_permit, "a reserved permit goes to its step with the second one") {
  finish(2);
  CHECK(take_started() == started_steps{3});
  CHECK_FALSE(has_timer());
}

TEST_CASE_FIXTURE(reserved_permit, "a reservation ends") {
  SUBCASE("when its step is stopped") {
    finish(3);
  }
  SUBCASE("when its period is over") {
    set_time(test::share_model::epoch_ms + 299'999);
    CHECK(take_started().empty());
    set_time(test::share_model::epoch_ms + 300'000);
  }
  SUBCASE("when the other tag is closed") {
    set_limit("b", 0);
  }
  SUBCASE("when the holder of the other tag waits for steps below it") {
    ask(5, "a", {}, 2);
  }
  CHECK(take_started() == started_steps{4});
  CHECK_FALSE(has_timer());
}

TEST_CASE("overdue steps with any tags all get their permits, within the limits") {
  for (unsigned seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    modeled_permits permits{1};
    permits.set_limit("c", 2);
    std::map<std::int64_t, std::string> tags;
    std::vector<std::int64_t> running;
    for (std::int64_t id = 1; id <= 40; ++id) {
      for (const auto tag : {'a', 'b', 'c'})
        tags[id] += random() % 2 == 0 ? std::string(1, tag) : "";
      permits.ask(id, tags[id],
                  {.priority = static_cast<std::int64_t>(random() % 3),
                   .promote_time = test::share_model::epoch_ms});
    }
    // Time stands still, so no reservation is ended by its timer.
    while (!tags.empty()) {
      for (const auto id : permits.take_started())
        running.push_back(id);
      REQUIRE_FALSE(running.empty());
      std::string used;
      for (const auto id : running)
        used += tags[id];
      for (const auto tag : {'a', 'b', 'c'})
        REQUIRE(std::ranges::count(used, tag) <= (tag == 'c' ? 2 : 1));
      std::shuffle(running.begin(), running.end(), random);
      permits.finish(running.back());
      tags.erase(running.back());
      running.pop_back();
    }
    CHECK_FALSE(permits.has_timer());
  }
}
