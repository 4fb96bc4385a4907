#include "runtime/engine/entities/permit/entity.hpp"
#include "runtime/engine/entities/permit/rows.hpp"
#include "test/support/engine_world.hpp"
#include "test/support/old_permits.hpp"
#include "test/support/share_model.hpp"

#include <deque>
#include <set>
#include <utility>

using namespace tutti;

namespace {

/// In which `a` to `d` do not all have the same owner.
constexpr engine::shard_no spread_shards = 7;

/// The permit entities of all shards. The tags `a` and `b` have the same limit.
class modeled_permits : public test::shared_capacity {
public:
  bool is_upgraded;         ///< otherwise the registry manages all permits, as in older releases
  bool delivers_all = true; ///< otherwise the test calls `deliver`
  std::size_t message_count = 0;

  explicit modeled_permits(std::int64_t limit, engine::shard_no shards = 1, bool upgraded = true)
    : is_upgraded(upgraded),
      rows_(shards) {
    options_.shards = shards;
    around_.options = &options_;
    around_.now = test::share_model::epoch_ms;
    set_limit("a", limit);
    set_limit("b", limit);
  }

  void set_limit(const std::string& tag, std::int64_t limit) {
    engine::change_tag_permit order;
    order.request.tag = tag;
    order.request.max_allowed = static_cast<std::int32_t>(limit);
    handle(engine::permits_entity(), order);
  }

  void set_time(engine::time_ms now) override {
    around_.now = now;
    while (!timers_.empty() && timers_.begin()->first <= now) {
      const auto [due, shard] = timers_.extract(timers_.begin()).value();
      handle(engine::permits_entity(shard, options_.shards),
             engine::timer_fired{engine::timer_kind::permit_hold, 0, due});
    }
  }

  void ask(std::int64_t id, const std::string& tags, const engine::job_share& share = {},
           std::int64_t parent = 0) {
    engine::ask_permits request{attempt(id), {}, {}, share};
    for (const auto tag : tags)
      request.tags.push_back({std::string(1, tag), std::nullopt, 0});
    if (parent != 0)
      request.above.push_back(attempt(parent));
    const auto shard = engine::shard_of(request.who.step, options_.shards);
    claimants_[id] = rows_[shard].items.contains(engine::rows::permits_are_local())
                       ? engine::permits_entity(shard, options_.shards)
                       : engine::permits_entity();
    handle(claimants_[id], request);
  }

  void submit(std::int64_t id, const engine::job_share& share, test::step_size size) override {
    const auto* own = size == test::step_size::first ? "a" : "b";
    ask(id, size == test::step_size::large ? "ab" : own, share);
  }

  void finish(std::int64_t id) override {
    handle(claimants_[id], engine::return_permits{attempt(id)});
  }

  std::vector<std::int64_t> take_started() override { return std::exchange(started_, {}); }

  bool has_timer() const { return !timers_.empty(); }

  /// Delivers the next message between the same shards as the one at this position, if any.
  bool deliver(std::size_t position = 0) {
    if (mail_.empty())
      return false;
    const auto chosen = mail_[position % mail_.size()];
    const auto next = std::ranges::find_if(mail_, [&](const auto& other) {
      return other.first == chosen.first && other.second.to == chosen.second.to;
    });
    const auto letter = next->second;
    mail_.erase(next);
    decide(letter);
    return true;
  }

  void deliver_all() {
    for (auto left = 100'000; deliver(); --left)
      if (left == 0)
        FAIL("the permit entities never come to rest");
  }

  bool has_requests() const {
    for (const auto& shard : rows_)
      for (const auto& row : shard.items)
        for (const auto* table : {"a", "l", "#la", "#lc", "#ld", "#pq"})
          if (row.first.starts_with(table))
            return true;
    return false;
  }

private:
  static engine::attempt_name attempt(std::int64_t id) {
    return {engine::step_entity("w", id, 1, "s"), 1};
  }

  template <class Message>
  void handle(const engine::entity_id& to, Message request) {
    decide({to, engine::make_message(std::move(request))});
    if (delivers_all)
      deliver_all();
  }

  void decide(const engine::envelope& letter) {
    const auto shard = engine::shard_of(letter.to, options_.shards);
    auto& rows = rows_[shard];
    around_.rows = &rows;
    ++message_count;
    auto memory = engine::load_permits(letter.to, rows).value();
    const auto out = (is_upgraded ? engine::decide(memory, *letter.what, around_)
                                  : test::decide_before_hand_over(memory, *letter.what, around_))
                       .value();
    for (const auto& row : out.rows)
      if (row.value)
        rows.items[row.key] = *row.value;
      else
        rows.items.erase(row.key);
    for (const auto& timer : out.timers)
      if (timer.arm)
        timers_.emplace(timer.due, shard);
      else
        timers_.erase({timer.due, shard});
    for (const auto& sent : out.sends)
      if (sent.to.kind == engine::entity_kind::permits)
        mail_.emplace_back(shard, sent);
      else
        started_.push_back(sent.to.instance_id);
    REQUIRE(timers_.size() <= rows_.size());
  }

  std::deque<test::map_rows> rows_;
  engine::engine_options options_;
  engine::surroundings around_;
  std::set<std::pair<engine::time_ms, engine::shard_no>> timers_;
  std::deque<std::pair<engine::shard_no, engine::envelope>> mail_; ///< with the sender
  std::map<std::int64_t, engine::entity_id> claimants_;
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

/// Steps with random tags, whose messages are delayed at random.
class random_permit_steps {
public:
  explicit random_permit_steps(unsigned seed)
    : random_(seed),
      permits_(1, static_cast<engine::shard_no>(2 + seed % spread_shards), false),
      are_overdue_(seed % 3 == 0) {
    permits_.set_limit("c", 2);
    permits_.set_limit("d", 3);
    permits_.delivers_all = false;
  }

  /// Time stands still, so no timer resolves a deadlock.
  void run() {
    const auto upgrade_id = static_cast<std::int64_t>(random_() % 20);
    for (std::int64_t id = 1; id <= 40 || !tags_.empty(); ++id) {
      permits_.is_upgraded = id > upgrade_id;
      if (id <= 40)
        submit(id);
      const auto rests = random_() % 4 == 0;
      for (auto left = rests ? 100'000 : random_() % 20; left > 0 && permits_.deliver(random_());
           --left)
        take_started();
      take_started();
      if (rests)
        check_at_rest();
      finish_some();
    }
    permits_.deliver_all();
    CHECK_FALSE(permits_.has_requests());
    CHECK_FALSE(permits_.has_timer());
  }

private:
  void submit(std::int64_t id) {
    for (const auto tag : {'a', 'b', 'c', 'd', 'e'})
      tags_[id] += random_() % 2 == 0 ? std::string(1, tag) : "";
    permits_.ask(id, tags_[id],
                 {.priority = random_() % 5 == 0 ? 1 : 0,
                  .promote_time = are_overdue_ ? test::share_model::epoch_ms : 0});
  }

  bool fits(const std::string& tags) {
    auto used = tags;
    for (const auto id : running_)
      used += tags_[id];
    const auto count = [&](char tag) { return std::ranges::count(used, tag); };
    return count('a') <= 1 && count('b') <= 1 && count('c') <= 2 && count('d') <= 3;
  }

  void take_started() {
    for (const auto id : permits_.take_started()) {
      REQUIRE(fits(tags_.at(id)));
      running_.insert(id);
    }
  }

  void check_at_rest() {
    REQUIRE_FALSE(permits_.deliver());
    REQUIRE(running_.empty() == tags_.empty());
    for (const auto& [id, tags] : tags_)
      if (!are_overdue_ && !running_.contains(id))
        REQUIRE_FALSE(fits(tags));
  }

  /// Also stops some steps that wait.
  void finish_some() {
    for (const auto& entry : std::map{tags_})
      if (const auto id = entry.first; random_() % (running_.contains(id) ? 4 : 150) == 0) {
        running_.erase(id);
        tags_.erase(id);
        permits_.finish(id);
        take_started();
      }
  }

  std::mt19937 random_;
  modeled_permits permits_;
  bool are_overdue_;
  std::map<std::int64_t, std::string> tags_;
  std::set<std::int64_t> running_;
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

TEST_CASE("permits in different shards keep the bounds on waits") {
  REQUIRE(engine::tag_owner("a", spread_shards) != engine::tag_owner("b", spread_shards));
  test::check_share_bounds(
    [](std::int64_t limit) { return std::make_unique<modeled_permits>(limit, spread_shards); }, 3);
}

TEST_CASE("steps with any tags all start within the limits, and leave no permit idle") {
  for (unsigned seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    random_permit_steps{seed}.run();
  }
}

TEST_CASE("a backlog is handed over in order, and does not move between two full tags") {
  constexpr std::int64_t backlog = 250;
  modeled_permits permits{1, spread_shards, false};
  permits.ask(1000, "a");
  for (auto id = backlog; id > 0; --id)
    permits.ask(id, "ab");
  permits.is_upgraded = true;
  for (std::int64_t id = 1001; id <= 1010; ++id) {
    permits.message_count = 0;
    permits.ask(id, id % 2 == 0 ? "a" : "b");
    permits.finish(id - 1);
    CHECK((id <= 1002 || permits.message_count < 50));
  }
  REQUIRE(permits.take_started().size() == 11);
  permits.finish(1010);
  for (auto id = backlog; id > 0; --id) {
    REQUIRE(permits.take_started() == started_steps{id});
    permits.finish(id);
  }
  CHECK_FALSE(permits.has_requests());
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
