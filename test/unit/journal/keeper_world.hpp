#pragma once

#include "actors/shard/journal/shard_keeper.hpp"
#include "test/support/engine_world.hpp"
#include "test/unit/journal/fake_keeper.hpp"

#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace tutti::actors::test {

/// Rows whose reads fail on order.
class failing_rows final : public tutti::test::map_rows {
public:
  using visitor = std::function<bool(std::string_view, std::string_view)>;

  /// Sees the first key of each read.
  std::function<bool(std::string_view key)> fails;
  ec code = ec::io;

  /// The next reads of a table fail.
  void fail(char table, int times);

  result<std::optional<std::string>> get(std::string_view key) const override;
  status scan(std::string_view from, std::string_view to, const visitor& visit) const override;
  status scan_back(std::string_view from, std::string_view to, const visitor& visit) const override;
};

/// The keeper of shard 0 with its entities. The test is its log, its clients and all other shards.
class keeper_world {
public:
  explicit keeper_world(engine::shard_no shards = 1);
  keeper_world(const keeper_world&) = delete;
  keeper_world& operator=(const keeper_world&) = delete;
  ~keeper_world();

  /// A new term: what is not committed is lost. The first one spawns the keeper from `deps`.
  void lead();

  template <class Message>
  void tell(Message what) {
    caf::anon_send(keeper_, std::move(what));
    run();
  }

  /// Gives the number of the client.
  std::uint64_t ask(const engine::entity_id& to, engine::message_ptr what);

  /// Letters of shard 1 to one entity, numbered from `first` on.
  void receive(std::uint64_t first, const engine::entity_id& to,
               const std::vector<engine::message_ptr>& what);

  /// Commits the oldest proposal.
  void commit();

  /// Lets everybody work, and commits unless `log_stalls`.
  void run();

  void pass(std::int64_t span_ms);

  /// Pushes workflow `w` with these steps, as JSON, and starts it.
  void start(std::string_view steps);

  /// Of that run.
  std::string run_status() const;

  std::size_t row_count(char table) const;

  keeper_deps deps;
  std::shared_ptr<failing_rows> rows = std::make_shared<failing_rows>();
  bool log_stalls = false;
  std::deque<wire::proposal> proposals; ///< not committed
  std::size_t largest_entry = 0;
  std::map<std::uint64_t, wire::reply> replies;
  std::vector<wire::work> orders;
  std::vector<std::string> sent; ///< first and last number of letters that left together: "3-5"
  std::uint64_t confirmed = 0;   ///< to the sender of letters

private:
  stepwise config_;
  caf::actor_system system_{config_};
  caf::scheduler::test_coordinator& scheduler_;
  caf::actor others_;
  wire::shard_keeper_actor keeper_;
  engine::time_ms now_ = 1'800'000'000'000;
  std::uint64_t term_ = 0;
  std::uint64_t last_number_ = 0;
};

} // namespace tutti::actors::test
