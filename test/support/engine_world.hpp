#pragma once

#include "runtime/engine/entities/audit/state.hpp"
#include "runtime/engine/entities/blob/entity.hpp"
#include "runtime/engine/entities/breakpoint/state.hpp"
#include "runtime/engine/entities/bulk/state.hpp"
#include "runtime/engine/entities/census/state.hpp"
#include "runtime/engine/entities/loop/state.hpp"
#include "runtime/engine/entities/membership/state.hpp"
#include "runtime/engine/entities/metrics/state.hpp"
#include "runtime/engine/entities/output_data/state.hpp"
#include "runtime/engine/entities/permit/state.hpp"
#include "runtime/engine/entities/purge/state.hpp"
#include "runtime/engine/entities/record/state.hpp"
#include "runtime/engine/entities/signal/state.hpp"
#include "runtime/engine/entities/template/state.hpp"
#include "runtime/engine/entities/trigger/state.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/engine/state/step.hpp"
#include "runtime/engine/state/workflow.hpp"
#include "runtime/model/json.hpp"
#include "runtime/sel/evaluator.hpp"
#include "runtime/views/views.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace tutti::test {

/// One shard's rows in a map.
class map_rows : public engine::row_reader {
public:
  std::map<std::string, std::string, std::less<>> items;
  /// Gets `get` or `scan`, and the first key.
  std::function<void(std::string_view kind, std::string_view key)> on_read;

  result<std::optional<std::string>> get(std::string_view key) const override {
    if (on_read)
      on_read("get", key);
    auto i = items.find(key);
    return i == items.end() ? std::optional<std::string>{} : std::optional{i->second};
  }

  status scan(std::string_view from, std::string_view to,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    if (on_read)
      on_read("scan", from);
    for (auto i = items.lower_bound(from); i != items.end() && i->first < to; ++i)
      if (!visit(i->first, i->second))
        break;
    return unit{};
  }

  status
  scan_back(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    if (on_read)
      on_read("scan", from);
    for (auto i = items.lower_bound(to); i != items.begin();) {
      --i;
      if (i->first < from || !visit(i->first, i->second))
        break;
    }
    return unit{};
  }
};

/// The cores without actors: rows are applied at once, messages are delivered in the order of
/// sending. Entities are made from rows for each message, unless their memory is kept.
class engine_world {
public:
  explicit engine_world(engine::shard_no shards = 4) : shards_(shards) { options_.shards = shards; }

  engine_world(const engine_world&) = delete;
  engine_world& operator=(const engine_world&) = delete;
  virtual ~engine_world() = default;

  /// Entities keep their memory until they are at rest, as in a node.
  bool keep_memory = false;
  /// Messages are stored and read again on their way, so the short cuts of memory are lost.
  bool store_messages = false;
  /// Messages that get lost on their way, for looks at what waits.
  std::function<bool(const engine::entity_id& to, const engine::message& what)> hold_back;
  /// The protocol that all nodes speak; unset: the newest.
  std::function<std::uint64_t()> protocol;
  /// Timers and words of executors come twice.
  bool repeat = false;

  /// The most bytes of rows and stored messages that one decision has made.
  std::size_t decision_bytes_max = 0;

  /// Limits; set before use.
  engine::engine_options& options() { return options_; }

  /// What expressions are evaluated with: this world's clock, and random numbers with a seed.
  std::shared_ptr<const params::expression_evaluator> language() const { return language_; }

  engine::time_ms now = 1'700'000'000'000;

  engine::shard_reader reader() const {
    return {.rows = [this](engine::shard_no n) -> const engine::row_reader& { return shards_.at(n); },
            .shards = options_.shards,
            .options = &options_,
            .language = language_.get()};
  }

  /// Delivers a client's message and all that follows; the answer or refusal.
  result<engine::answer> ask(const engine::entity_id& to, engine::message_ptr what) {
    answer_.reset();
    send({to, std::move(what)}, 1);
    settle();
    return answer_.value_or(error{ec::internal, "nobody answered"});
  }

  /// The answer to the last request, if it has come by now; once.
  std::optional<result<engine::answer>> late_answer() { return std::exchange(answer_, {}); }

  template <class T>
  result<engine::answer> ask(const engine::entity_id& to, T what) {
    return ask(to, engine::make_message(std::move(what)));
  }

  /// Delivers what waits, at most `most` messages.
  void settle(std::size_t most = 1'000'000) {
    for (; most > 0 && !mail_.empty(); --most) {
      auto letter = std::move(mail_.front());
      mail_.pop_front();
      deliver(std::move(letter));
    }
  }

  void post(const engine::entity_id& to, engine::message_ptr what) {
    send({to, std::move(what)}, 0);
  }

  /// Writes rows, timers and clock to test/fixtures/snapshots, for the test of a later migration.
  void save_snapshot(const std::string& name) const;
  /// Replaces the rows, timers and clock. What a test has noted about its own calls stays.
  void load_snapshot(const std::string& name);

  /// Moves the clock and fires the timers that are due.
  void pass(std::int64_t ms);

  /// Jobs that were ordered, by the text of the step; the newest.
  std::map<std::string, engine::launch_job> jobs;

  /// Pods that were ordered, by the text of the step; the newest.
  std::map<std::string, engine::run_pod> pods;

  /// Attempts whose files may go, by uuid.
  std::vector<std::string> erased_jobs;

  /// Ends each ordered job at once with this exit code; unset: jobs wait for `job`.
  std::function<std::int32_t(const engine::entity_id& step)> exit_code_of;
  /// Steps whose jobs `exit_code_of` ended, in order.
  std::vector<engine::entity_id> ended_jobs;

  void job(const engine::entity_id& step, engine::job_update::phase_type phase,
           std::int32_t exit_code = 0, std::string message = {});

  // -- short cuts ---------------------------------------------------------------------------------

  /// Pushes a definition given as the JSON of the members of `workflow` and a run strategy.
  void push(const std::string& workflow, const std::string& strategy = "sequential");

  engine::start_run start_order();

  std::int64_t start(const std::string& id);

  std::string make_uuid() {
    auto n = std::to_string(++uuids_);
    return "00000000-0000-4000-8000-" + std::string(12 - n.size(), '0') + n;
  }

protected:
  /// What comes from outside the cores.
  void post_news(const engine::entity_id& to, const engine::message_ptr& what) {
    post(to, what);
    if (repeat)
      post(to, what);
  }

  struct armed {
    engine::entity_id entity;
    engine::timer_fired what;
  };

  /// A decision is about to be applied.
  virtual void on_decision(const engine::envelope& /*cause*/, const engine::outcome&) {}

  /// A row is about to change; `old` is null if it is new.
  virtual void on_row(const engine::row_change&, const std::string* /*old*/) {}

  /// Something leaves for the executor.
  virtual void on_effect(const engine::entity_id& by, const engine::effect& what);

  const std::deque<map_rows>& shards() const { return shards_; }

  /// For rows that no entity writes, such as those of a restore.
  map_rows& rows_of_shard(engine::shard_no shard) { return shards_.at(shard); }

  const std::vector<armed>& timers() const { return timers_; }

private:
  using memory
    = std::variant<engine::workflow_memory, engine::instance_memory, engine::step_memory,
                   engine::loop_part_memory, engine::purge_memory, engine::schedule_memory,
                   engine::census_memory, engine::cluster_memory, engine::template_memory,
                   engine::breakpoints_memory, engine::signal_memory, engine::triggers_memory,
                   engine::output_data_memory, engine::permits_memory, engine::metrics_memory,
                   engine::records_memory, engine::audit_memory, engine::blob_ledger_memory,
                   engine::bulk_memory, engine::deployments_memory>;

  struct letter_of {
    engine::envelope letter;
    std::uint64_t client = 0; ///< who waits for an answer; 0 = nobody
    int tries = 0;
  };

  static constexpr int tries_max = 100;

  void send(engine::envelope letter, std::uint64_t client);

  result<memory> load(const engine::envelope& letter) const;

  result<engine::outcome> judge(memory& mem, const letter_of& mail);

  void deliver(letter_of mail);

  void apply(const engine::entity_id& by, engine::outcome out, std::uint64_t client);

  void end_at_once(const engine::entity_id& step, const engine::launch_job& order);

  std::deque<map_rows> shards_;
  engine::engine_options options_ = [] {
    engine::engine_options checking;
    checking.checks_old_waits = true;
    return checking;
  }();
  std::mt19937_64 random_; ///< for expressions; the same in each world
  std::shared_ptr<const params::expression_evaluator> language_
    = sel::make_evaluator({{{}, [this] { return now; }, [this] { return random_(); }, {}}, {}});
  std::deque<letter_of> mail_;
  std::vector<armed> timers_;
  std::map<std::string, memory> memories_;
  std::optional<result<engine::answer>> answer_;
  std::uint64_t uuids_ = 0;
};

} // namespace tutti::test
