// Logs on real threads, over stores whose calls wait until the test lets them go on.

#include "actors/shard/journal/log_writer.hpp"
#include "storage/memory/memory_store.hpp"
#include "test/unit/journal/fake_keeper.hpp"
#include "test/unit/journal/fake_log_peers.hpp"

#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <array>
#include <condition_variable>
#include <mutex>

using namespace tutti;
using namespace tutti::actors;

namespace {

/// Passes everything on, after calling a hook for writes and installs.
class hooked_store final : public storage::node_store {
public:
  using shard_id = storage::shard_id;
  using log_index = storage::log_index;

  std::function<void()> before_write = [] {};
  std::function<void()> before_install = [] {};

  status write(const std::vector<storage::shard_write>& parts, bool sync) override {
    before_write();
    return base_->write(parts, sync);
  }

  status install(shard_id shard, storage::shard_snapshot& from) override {
    before_install();
    return base_->install(shard, from);
  }

  status drop(shard_id shard) override { return base_->drop(shard); }

  result<std::optional<std::string>> get(shard_id shard, std::string_view key) const override {
    return base_->get(shard, key);
  }

  status scan(shard_id shard, std::string_view from, std::string_view to,
              const row_visitor& visit) const override {
    return base_->scan(shard, from, to, visit);
  }

  status scan_back(shard_id shard, std::string_view from, std::string_view to,
                   const row_visitor& visit) const override {
    return base_->scan_back(shard, from, to, visit);
  }

  result<storage::shard_position> position(shard_id shard) const override {
    return base_->position(shard);
  }

  result<std::unique_ptr<storage::read_view>> view() const override { return base_->view(); }

  result<std::vector<shard_id>> shards() const override { return base_->shards(); }

  status entries(shard_id shard, log_index lo, log_index hi, std::uint64_t max_bytes,
                 std::vector<storage::log_entry>& out) const override {
    return base_->entries(shard, lo, hi, max_bytes, out);
  }

  result<storage::term_no> term(shard_id shard, log_index at) const override {
    return base_->term(shard, at);
  }

  result<std::unique_ptr<storage::shard_snapshot>> snapshot(shard_id shard) const override {
    return base_->snapshot(shard);
  }

  storage::store_stats stats() const override { return base_->stats(); }

private:
  std::unique_ptr<storage::node_store> base_
    = storage::open_memory_store(std::make_shared<storage::memory_disk>()).value();
};

/// Node 1 leads shard 0, with node 2 as a learner. Public members are used in `change` and `until`.
class threaded_pair {
public:
  struct node {
    wire::log_actor log;
    storage::term_no term = 0; ///< of its newest lead
    int heartbeats = 0;
    int waiting_calls = 0;
    bool healthy = true;
    bool hold_writes = false;
    bool hold_installs = true;
  };

  std::array<node, 3> nodes;

  threaded_pair() {
    start(1);
    start(2);
    join(1, 0);
    join(2, 0);
    CHECK(until([&] { return nodes[1].term != 0; }));
    caf::anon_send(nodes[1].log, wire::member_move{cluster::add_learner{0, 2}});
    CHECK(until([&] { return nodes[2].waiting_calls == 1; }));
  }

  threaded_pair(const threaded_pair&) = delete;
  threaded_pair& operator=(const threaded_pair&) = delete;

  ~threaded_pair() {
    change([&] {
      for (auto& x : nodes) {
        x.hold_writes = x.hold_installs = false;
        if (x.log)
          caf::anon_send_exit(std::exchange(x.log, nullptr), caf::exit_reason::kill);
      }
    });
    caf::anon_send_exit(keeper_, caf::exit_reason::kill);
  }

  void join(std::size_t id, storage::shard_id shard) {
    caf::anon_send(nodes[id].log, wire::campaign{shard}, keeper_);
  }

  void propose(std::uint64_t batch) {
    change([&] {
      caf::anon_send(nodes[1].log,
                     wire::proposal{nodes[1].term, batch, 0, {storage::put_row("a", "1")}},
                     keeper_);
    });
  }

  void change(const std::function<void()>& how) {
    const std::lock_guard guard{mutex_};
    how();
    changed_.notify_all();
  }

  bool until(const std::function<bool()>& done) {
    std::unique_lock lock{mutex_};
    return changed_.wait_for(lock, std::chrono::seconds{30}, done);
  }

private:
  void wait_while(node& at, const bool& held) {
    std::unique_lock lock{mutex_};
    ++at.waiting_calls;
    changed_.notify_all();
    changed_.wait(lock, [&] { return !held; });
    --at.waiting_calls;
  }

  void start(std::size_t id) {
    auto& at = nodes[id];
    auto store = std::make_shared<hooked_store>();
    // Node 2 is the only voter of shard 1.
    if (id == 2)
      CHECK(
        store->write({raft::first_write(1, {}, std::array<raft::node_no, 1>{2})->value()}, true));
    store->before_write = [this, &at] { wait_while(at, at.hold_writes); };
    store->before_install = [this, &at] { wait_while(at, at.hold_installs); };
    log_writer_deps deps;
    deps.store = store;
    deps.counters = std::make_shared<log_counters>();
    deps.steady_us = [] { return std::uint64_t{0}; };
    deps.groups.node = id;
    deps.disk = disk_mode::beside;
    deps.tick = std::chrono::milliseconds{5};
    deps.disk_patience = deps.tick * 200;
    deps.on_health = [this, &at](const error* why) {
      change([&] { at.healthy = why == nullptr; });
    };
    auto& peers = peers_[id];
    deps.peers = &peers;
    peers.on_lead = [this, &at](auto term) { change([&] { at.term = term; }); };
    peers.on_mail = [this, &at](const wire::raft_mail& mail) {
      change([&] {
        at.heartbeats += mail.type == RAFTC_MSG_HEARTBEAT ? 1 : 0;
        if (nodes[mail.to].log)
          caf::anon_send(nodes[mail.to].log, mail);
      });
    };
    at.log = spawn_log_writer(system_, std::move(deps), true);
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<raft::node_no, actors::test::fake_log_peers> peers_;
  actors::test::keeper_notes notes_;
  caf::actor_system_config config_;
  caf::actor_system system_{config_};
  wire::shard_keeper_actor keeper_ = system_.spawn(actors::test::fake_keeper, &notes_);
};

} // namespace

TEST_CASE("other shards are written while a snapshot is installed") {
  threaded_pair sut;
  sut.join(2, 1);
  CHECK(sut.until([&] { return sut.nodes[2].term != 0; }));
}

TEST_CASE("heartbeats go on while the disk hangs, until the node gives up its leads") {
  threaded_pair sut;
  auto& leader = sut.nodes[1];
  storage::term_no term = 0;
  sut.change([&] {
    leader.hold_writes = true;
    leader.heartbeats = 0;
    term = leader.term;
  });
  for (auto batch = 1; batch <= 10; ++batch) {
    sut.propose(static_cast<std::uint64_t>(batch));
    REQUIRE(sut.until([&] { return leader.heartbeats >= 5 * batch; }));
  }
  REQUIRE(sut.until([&] { return !leader.healthy; }));
  sut.change([&] { leader.hold_writes = false; });
  CHECK(sut.until([&] { return leader.healthy && leader.term > term; }));
}
