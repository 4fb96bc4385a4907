#pragma once

#include "actors/shard/entity/status_tally.hpp"
#include "actors/shard/journal/decision_recorder.hpp"
#include "actors/shard/journal/due_pace.hpp"
#include "actors/shard/journal/large_entities.hpp"
#include "actors/shard/journal/recent_rate.hpp"
#include "actors/shard/journal/recovery_queue.hpp"
#include "actors/shard/journal/shard_book.hpp"
#include "actors/shard/journal/shard_clock.hpp"
#include "actors/shard/journal/shard_keeper.hpp"
#include "actors/shard/messages/fatal_exception.hpp"
#include "runtime/engine/bookkeeping/index/change_log.hpp"
#include "runtime/engine/bookkeeping/sink/log_writer.hpp"
#include "runtime/engine/rows/rows.hpp"

#include <boost/unordered_map.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

/// The actor that `spawn_shard_keeper` makes; only its own files include this. By topic:
/// `shard_keeper.cpp` (leadership, deliveries), `keeper_batches.cpp`, `keeper_letters.cpp`,
/// `keeper_admission.cpp` (back pressure), `keeper_retries.cpp`, `keeper_reports.cpp` and
/// `keeper_timers.cpp` (timers, idleness).
namespace tutti::actors::keeper {

namespace rows = engine::rows;
using engine::entity_id;
using engine::envelope;
using engine::shard_no;

/// Where a delivered message came from, which says how it is made durable.
enum class origin : std::uint8_t {
  /// From an entity of this or another shard: a pending row if it is not handled in time.
  letter,
  /// Its timer row is its durable form.
  timer,
  /// A client or executor, who repeats it.
  request,
};

/// What a delivery behind a barrier waits for. See keeper_barrier.cpp.
enum class barrier_stage : std::uint8_t {
  none,
  earlier_rows,
  open_decisions,
  their_rows
};

struct tracked {
  envelope letter;
  origin from = origin::letter;
  std::uint64_t client = 0;
  std::string timer_key;
  bool in_rows = false;
  bool admitted = false;   ///< it is due work that its entity has not answered yet
  bool paused = false;     ///< waits for `retry_due`
  bool is_awaited = false; ///< by a barrier, until its entity responds
  barrier_stage barrier = barrier_stage::none;
  int tries = 0;           ///< in a row at which its entity asked for it again
  int failures = 0;        ///< of any kind
  int times_set_aside = 0; ///< failures after which its entity went on without it
  engine::time_ms delivered = 0;
  std::uint64_t barrier_number = 0; ///< the last delivery that its barrier waits for
};

struct slot {
  entity_id id;
  wire::entity_actor handle;
  std::size_t unhandled = 0;
  std::size_t letters = 0;  ///< among them
  std::size_t admitted = 0; ///< among them
  /// The delivery behind which its others wait: it is in the slow lane, or must come again.
  std::uint64_t held_by = 0;
  std::uint64_t last_batch = 0;
  std::uint64_t commits_seen = 0;
  std::uint64_t commits_applied = 0;
  engine::time_ms used = 0;
  engine::time_ms spawned = 0;
  std::uint64_t handled = 0;
  std::list<std::uint64_t>::iterator place;
};

/// A batch on its way: what may leave once it is committed.
struct batch {
  std::uint64_t number = 0;
  std::vector<storage::row_op> rows;
  std::vector<std::pair<shard_no, std::uint64_t>> letters; ///< receiver, number
  std::vector<std::pair<entity_id, engine::effect>> work;
  std::vector<wire::reply> replies;
  /// Clients whose request this batch handles without a response, for example by passing it on to
  /// another entity. If the batch is not committed, nothing else responds to them.
  std::vector<std::uint64_t> deferred_clients;
  std::vector<std::pair<std::string, rows::stored_timer>> armed;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> commits; ///< slot, commits seen
  std::vector<std::uint64_t> leaving;                           ///< slots at rest
  std::vector<std::uint64_t> again;                             ///< deliveries to repeat
  std::size_t outcomes = 0;
  std::size_t admitted = 0; ///< outcomes of due work
  std::size_t bytes = 0;    ///< of its rows, with those that its messages may still become
  std::optional<caf::actor_clock::time_point> lingers_since; ///< waiting for entities
  caf::actor_clock::time_point closed{};

  bool says_nothing() const { return letters.empty() && work.empty() && replies.empty(); }
};

/// While the node is over its budget, a shard still begins one piece of due work in this time.
inline constexpr engine::time_ms trickle_ms = 100;

/// The pause before something that has failed `tries` times is tried again: none at first, then
/// doubled from 5 ms to 5 s.
std::chrono::milliseconds retry_pause_after(int tries);

/// Whether the log tells of this failure in a row: the 1st, 16th, 32nd, 64th and so on.
bool is_worth_logging(int failures);

class shard_keeper : public wire::shard_keeper_actor::base {
public:
  using super = wire::shard_keeper_actor::base;

  shard_keeper(caf::actor_config& cfg, keeper_deps deps)
    : super(cfg),
      deps_(std::move(deps)),
      entity_deps_(std::make_shared<const entity_deps>(deps_.entity)),
      clock_(deps_.limits.timer_window) {
    // nop
  }

  behavior_type make_behavior() override {
    exit_on_exception(*this, "shard coordinator");
    set_error_handler([](caf::error&) {
      // An error answer to a plain send is no reason to end.
    });
    // CAF tries them in order, by the names of their types, so the frequent ones come first.
    return {
      [this](wire::commit& x) { on_commit(x); },
      [this](const wire::flush& x) {
        if (x.epoch == epoch_)
          on_flush(x);
      },
      [this](wire::request& x) { on_request(x); },
      [this](const wire::committed& x) { on_committed(x); },
      [this](const wire::letters& x) { on_letters(x); },
      [this](const wire::letters_received& x) { on_letters_received(x); },
      [this](const wire::begin&) { send(deps_.log, wire::campaign{deps_.shard}, self_handle()); },
      [this](const wire::inspect_keeper& x) { x.done(report(*x.query)); },
      [this](const wire::deciding_slowly& x) { on_deciding_slowly(x); },
      [this](const wire::retry_due& x) { on_retry_due(x); },
      [this](const wire::not_committed& x) { on_not_committed(x); },
      [this](const wire::lead& x) { on_lead(x); },
      [this](const wire::step_down& x) { stop_serving(x.why); },
      [this](const wire::letters_wanted& x) { resend(x.by); },
      [this](const wire::tick& x) { on_tick(x); },
      [this](const wire::post_check& x) {
        if (x.epoch == epoch_)
          on_post_check();
      },
      [this](const wire::sweep& x) {
        if (x.epoch == epoch_)
          on_sweep();
      },
    };
  }

  const char* name() const override { return "shard_keeper"; }

  void on_exit() override {
    slots_.clear();
    by_id_.clear();
    large_.clear();
    deps_ = {};
    entity_deps_.reset();
  }

private:
  wire::shard_keeper_actor self_handle() {
    return caf::actor_cast<wire::shard_keeper_actor>(this->address());
  }

  // -- leadership -------------------------------------------------------------------------------

  void on_lead(const wire::lead& x);
  void follow_clock();
  void recover();
  void look_for_breakpoints();
  std::set<std::uint64_t> waiting_clients() const;
  void stop_serving(const error& why);

  // -- deliveries -------------------------------------------------------------------------------

  void on_request(wire::request& x);
  void deliver(envelope&& letter, origin from, std::uint64_t client, std::string timer_key);
  void hand(std::uint64_t number, tracked& what);
  bool passes_barrier(std::uint64_t number, tracked& what);
  slot& slot_of(const entity_id& id);
  bool may_leave(const slot& who) const;
  void drop_slot(std::uint64_t number);
  void drop_some();
  void drop_large();

  // -- admission ---------------------------------------------------------------------------------

  status load_pause();
  void end_pause_if_resumed();
  std::optional<error> refusal_of(const engine::message& request) const;
  void on_progress();
  void publish_load();
  std::size_t admitted() const;
  bool has_room(engine::time_ms now);
  void admit_due();
  void recover_entity(const entity_id& id);
  bool in_wave() const;
  std::size_t entities_max() const;

  // -- commits ----------------------------------------------------------------------------------

  void on_commit(wire::commit& x);
  void on_deciding_slowly(const wire::deciding_slowly& x);
  void set_held_by(slot& who, std::uint64_t number);
  void settle(std::uint64_t number);
  void take(slot& who, wire::commit& x);
  void take_timers(const entity_id& who, const std::vector<engine::timer_change>& timers);
  void post(envelope&& letter, std::string&& stored);
  void answer(std::uint64_t client, engine::outcome& todo);
  void refuse(std::uint64_t client, error why, bool not_taken = false);

  // -- retries
  // -------------------------------------------------------------------------------------

  void on_again(const wire::commit& x, tracked& what);
  void set_aside(std::uint64_t number, tracked& what, const error& why);
  void note_failure(tracked& what, const error& why);
  void resign_if_lasting(const error& why, int failures);
  void resign(const error& why);
  void retry_after(std::chrono::milliseconds pause, std::uint64_t number, tracked& what);
  void on_retry_due(const wire::retry_due& x);
  void repeat_when_applied(const std::vector<std::uint64_t>& numbers);
  void repeat(const std::vector<std::uint64_t>& numbers);

  // -- batches ----------------------------------------------------------------------------------

  void want_flush();
  void flush_after_mail();
  void on_flush(const wire::flush& x);
  void propose_soon();
  void propose();
  void make_room(std::size_t bytes);
  void close_batch();
  void propose_closed();
  void on_committed(const wire::committed& x);
  void on_not_committed(const wire::not_committed& x);
  void release(batch& gone);
  void release_words(batch& gone);

  // -- letters, timers, idleness ----------------------------------------------------------------

  void on_letters(const wire::letters& x);
  void on_letters_received(const wire::letters_received& x);
  void resend(shard_no to);
  void send_next_letters(shard_no to);
  void send_letters(shard_no to, wire::letters what);
  void confirm_letters(shard_no to, std::uint64_t seq);
  void plan_post_check();
  void on_post_check();
  void on_tick(const wire::tick& x);
  bool fire_next_timer(engine::time_ms now);
  void refill_timers();
  void plan_tick();
  void on_sweep();

  // -- reports ----------------------------------------------------------------------------------

  keeper_report report(const keeper_query& query);

  keeper_deps deps_;
  std::shared_ptr<const entity_deps> entity_deps_;
  bool serving_ = false;
  bool is_elected_ = false; ///< it leads `epoch_`, but may still wait for the check of the clock
  std::string why_not_; ///< why it does not serve, if the log said so
  std::uint64_t epoch_ = 0;
  std::uint64_t last_batch_ = 0;
  std::uint64_t applied_batch_ = 0;
  batch open_;
  std::deque<batch> in_flight_;   ///< closed and not committed
  std::size_t proposed_ = 0;      ///< so many of them are with the log
  std::size_t backlog_bytes_ = 0; ///< of all of them
  bool flush_sent_ = false;
  std::size_t letters_at_work_ = 0; ///< messages inside the shard that entities handle now
  bool lingers_ = false;            ///< a timer will look at the open batch
  bool sweep_planned_ = false;
  bool post_check_planned_ = false;
  int outbox_failures_ = 0; ///< reads of letters that have failed in a row
  /// In a cluster, shards that were sent letters: what they had confirmed then.
  std::map<shard_no, std::uint64_t> on_their_way_;

  // Boost's find an entry without a division, and without a visit to another one.
  boost::unordered_map<std::uint64_t, slot> slots_;
  boost::unordered_map<entity_id, std::uint64_t, engine::entity_hash> by_id_;
  std::list<std::uint64_t> recent_; ///< slots, most recently used first
  std::uint64_t last_slot_ = 0;
  large_entities large_{deps_.counters->large_entity_bytes};

  boost::unordered_map<std::uint64_t, tracked> underway_;
  std::vector<std::uint64_t> fresh_; ///< letters delivered since the last batch closed
  std::uint64_t last_number_ = 0;

  bool paused_ = false; ///< see `engine::pause_key`
  batch held_;          ///< the effects that were committed during the pause

  recovery_queue recovery_;
  std::size_t admitted_at_work_ = 0; ///< due work with entities that are not held up
  std::int64_t published_load_ = 0;  ///< the share of this shard in the load of the node
  bool due_work_waits_ = false;
  due_pace pace_;
  engine::time_ms last_admission_ = 0;
  /// The first key of the time triggers that were passed over while the disk was full.
  std::optional<std::string> first_held_trigger_;
  /// The same for the timers that delete by age, while the clock is not trusted.
  std::optional<std::string> first_held_expiry_;

  shard_book book_;
  status_tally tally_;
  decision_recorder recorder_;
  recent_rate delivery_rate_;
  engine::change_log_writer change_log_;
  engine::event_log_writer event_log_;
  shard_clock clock_;
  std::uint64_t tick_generation_ = 0;
  engine::time_ms tick_due_ = 0;
  int timer_failures_ = 0; ///< reads of timers that have failed in a row
};

} // namespace tutti::actors::keeper
