#include "actors/shard/entity/entity.hpp"

#include "actors/shard/entity/entity_kinds.hpp"
#include "actors/shard/entity/outcome_size.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/machine/own_rows.hpp"
#include "runtime/params/timed_evaluator.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <atomic>
#include <exception>
#include <list>
#include <new>
#include <optional>
#include <utility>

namespace tutti::actors {

namespace {

using engine::entity_id;
using engine::message;
using engine::outcome;
using engine::surroundings;

/// Failures in a row that clients wait for: about a second, with the keeper's pauses.
constexpr int client_failures_max = 10;

/// Whether later messages wait behind one that has failed so often. What may never pass must not
/// stop the entity.
bool is_worth_waiting(ec why, int failures) {
  constexpr int doubtful_failures_max = 3;
  if (why == ec::io || why == ec::unavailable)
    return true;
  return (why == ec::corrupt || why == ec::overloaded) && failures <= doubtful_failures_max;
}

/// What an entity decides with: its memory, and all that rules may ask. The entity and the slow
/// lane use it in turns.
template <class Kind>
struct mind {
  mind(std::shared_ptr<const entity_deps> with, entity_id whose)
    : shared(std::move(with)),
      deps(*shared),
      id(std::move(whose)),
      own(*deps.rows) {}

  /// A decision during which a read failed is void: its rule may have taken the row for absent, or
  /// blamed the user's expression.
  result<outcome> ask(const wire::deliver& x, const params::expression_evaluator* language) {
    auto todo = load_and_decide(x, language);
    auto failed = own.take_failure();
    read_failed = failed.has_value();
    if (failed)
      todo = error{failed->code == ec::corrupt ? ec::corrupt : ec::io, std::move(failed->message)};
    return todo;
  }

  std::shared_ptr<const entity_deps> shared;
  const entity_deps& deps;
  const entity_id id;
  engine::own_rows own;
  std::optional<typename Kind::memory> memory;
  bool read_failed = false;      ///< in the last decision
  engine::time_ms decide_ms = 0; ///< since the keeper was last answered

private:
  /// Exceptions end here: a rule that throws is a bug that must not take the node down.
  result<outcome> load_and_decide(const wire::deliver& x,
                                  const params::expression_evaluator* language) {
    try {
      const auto now = deps.now();
      if constexpr (requires { &Kind::create_if_new; })
        if (!memory)
          Kind::create_if_new(memory, id, *x.what);
      if (!memory) {
        auto loaded = Kind::load(id, *x.what, own);
        if (!loaded)
          return ask_nobody(*x.what, loaded.error());
        memory = std::move(*loaded);
      }
      surroundings around{now, deps.make_uuid, deps.options.get(), &own, x.client, language};
      if (deps.protocol)
        around.protocol = &deps.protocol;
      if (deps.steady_now)
        around.steady_now = deps.steady_now();
      const auto sinks = deps.sinks->get();
      around.sinks = sinks.get();
      around.has_breakpoints = *deps.has_breakpoints;
      return timed_decision(*x.what, around);
    } catch (const std::bad_alloc&) {
      return error{ec::overloaded, "this node is out of memory"};
    } catch (const std::exception& what) {
      return error{ec::internal, "entity " + engine::to_string(id) + " failed on "
                                   + std::string{name_of(*x.what)} + ": " + what.what()};
    }
  }

  result<outcome> timed_decision(const message& what, const surroundings& around) {
    result<outcome> todo = Kind::ask(*memory, what, around);
    decide_ms += deps.now() - around.now;
    return todo;
  }

  /// Nothing is left of the entity, or nothing is there yet.
  result<outcome> ask_nobody([[maybe_unused]] const message& what, const error& why) const {
    if constexpr (requires { Kind::ask_nobody(id, what); })
      if (auto out = Kind::ask_nobody(id, what); out && why.code == ec::not_found)
        return std::move(*out);
    return why;
  }
};

/// A decision in the slow lane. It takes the mind of the entity along, and back.
template <class Kind>
struct thought {
  thought(wire::deliver what, mind<Kind>&& whose)
    : asked(std::move(what)),
      with(std::move(whose)),
      begun(with.deps.now()) {}

  /// False: it needs more time.
  bool attempt(const params::hourglass& time_is_up) {
    // An earlier attempt left it half changed.
    if (answer)
      with.memory.reset();
    const params::timed_evaluator language{*with.deps.language,
                                           [&] { return unwanted || time_is_up(); }};
    answer = with.ask(asked, &language);
    return unwanted || !language.over();
  }

  const wire::deliver asked;
  mind<Kind> with;
  const engine::time_ms begun;
  std::optional<result<outcome>> answer; ///< written there, read after `thought_over`
  std::atomic<bool> unwanted{false};     ///< the entity is gone
};

template <class Kind>
class entity : public wire::entity_actor::base {
public:
  using super = wire::entity_actor::base;

  entity(caf::actor_config& cfg, const std::shared_ptr<const entity_deps>& deps, entity_id id,
         std::uint64_t epoch, std::uint64_t slot, wire::shard_keeper_actor keeper)
    : super(cfg),
      epoch_(epoch),
      slot_(slot),
      keeper_(std::move(keeper)),
      mind_(std::in_place, deps, std::move(id)) {
    // nop
  }

  behavior_type make_behavior() override {
    set_error_handler([](caf::error&) {
      // An error answer to a plain send is no reason to end.
    });
    return {[this](const wire::deliver& x) { on_deliver(x); },
            [this](const wire::thought_over&) { on_thought_over(); }};
  }

  void on_exit() override {
    if (thought_)
      thought_->unwanted = true;
    thought_.reset();
    held_.clear();
    mind_.reset();
    keeper_ = nullptr;
  }

  /// CAF wakes the thread of its clock for each actor that ends, to cancel its timeouts. Entities
  /// have none and end by the thousand each second, so an idle one leaves without that.
  bool cleanup(caf::error&& why, caf::execution_unit* host) override {
    if (!mailbox().blocked())
      return super::cleanup(std::move(why), host);
    mailbox().close();
    unregister_from_system();
    return caf::monitorable_actor::cleanup(std::move(why), host);
  }

private:
  bool holds_back() const { return thought_ || awaited_ != 0; }

  void on_deliver(const wire::deliver& x) {
    if (!holds_back()) {
      handle(x);
    } else if (x.number == awaited_) {
      // The keeper repeats a message only when all that was decided before it is applied.
      awaited_ = 0;
      ahead_of_rows_ = false;
      handle(x);
      handle_held();
    } else if (x.client != 0 && refusal_) {
      say_failed(x, *refusal_);
    } else {
      held_.push_back(x);
    }
  }

  void handle_held() {
    while (!holds_back() && !held_.empty()) {
      const auto next = std::move(held_.front());
      held_.pop_front();
      handle(next);
    }
  }

  void handle(const wire::deliver& x) {
    mind_->own.forget(x.commits_applied);
    // Memory that was given up would come back without what is not applied yet. That includes rows
    // of others: a run notes the end of a step without writing anything.
    if (!mind_->memory && ahead_of_rows_ && !reads_own_rows(mind_->id.kind)) {
      await_again(x, std::nullopt);
      return;
    }
    const auto& deps = mind_->deps;
    if (std::exchange(slow_, false)) {
      think(x);
      return;
    }
    if (!deps.slow || !deps.language) {
      conclude(x, mind_->ask(x, deps.language.get()));
      return;
    }
    const params::timed_evaluator language{*deps.language, deps.slow->short_time()};
    auto todo = mind_->ask(x, &language);
    if (!language.over()) {
      conclude(x, std::move(todo));
      return;
    }
    // Nothing of it counts. Its memory is half changed: the slow lane needs it as it was before.
    mind_->memory.reset();
    slow_ = true;
    handle(x);
  }

  /// Lets a thread decide that serves nobody else. Until it has, other messages wait here.
  void think(const wire::deliver& x) {
    send(keeper_, wire::deciding_slowly{epoch_, slot_, x.number});
    const auto lane = mind_->deps.slow;
    thought_ = std::make_shared<thought<Kind>>(x, *std::move(mind_));
    mind_.reset();
    lane->run(
      {[now = thought_](const params::hourglass& time_is_up) { return now->attempt(time_is_up); },
       [now = thought_, weak = caf::weak_actor_ptr{ctrl()}] {
         const auto& mind = now->with;
         log::info("slow-expressions", {{"entity", engine::to_string(mind.id)},
                                        {"message", std::string{name_of(*now->asked.what)}},
                                        {"ms", std::to_string(mind.deps.now() - now->begun)}});
         if (auto whose = weak.lock())
           caf::anon_send(caf::actor_cast<wire::entity_actor>(whose),
                          wire::thought_over{now->asked.number});
       }});
  }

  void on_thought_over() {
    const auto done = std::exchange(thought_, nullptr);
    mind_.emplace(std::move(done->with));
    conclude(done->asked, std::move(*done->answer));
    handle_held();
  }

  void conclude(const wire::deliver& x, result<outcome>&& todo) {
    // A run catches up with its rows before it looks at the message. If that is dropped with the
    // outcome, its memory must not say that it was done.
    if (todo && todo->not_yet && !(todo->rows.empty() && todo->sends.empty()))
      mind_->memory.reset();
    if (!todo)
      on_failure(x, todo.error());
    else if (todo->not_yet)
      say_again(x);
    else
      say_decided(x, std::move(*todo));
    if (awaited_ == 0) {
      failures_ = 0;
      refusal_.reset();
    }
  }

  void on_failure(const wire::deliver& x, const error& why) {
    // What a rule misses, or who asks a step that is not there yet, may need a later message first.
    const auto lets_pass = mind_->memory || x.what->is<engine::ask_values>();
    const auto rows_missing = why.code == ec::unavailable;
    mind_->memory.reset();
    if (rows_missing && lets_pass) {
      say_again(x);
      return;
    }
    // Rows that were read and make no sense to a rule are the same next time, and in all replicas.
    const auto senseless = why.code == ec::corrupt && !mind_->read_failed;
    if (senseless || !is_worth_waiting(why.code, ++failures_)) {
      say_failed(x, why);
      return;
    }
    if (failures_ > client_failures_max)
      refuse_clients(why);
    if (x.client != 0 && refusal_)
      say_failed(x, *refusal_);
    else
      await_again(x, rows_missing ? std::nullopt : std::optional{why});
  }

  void refuse_clients(const error& why) {
    refusal_ = error{ec::unavailable, "cannot read the rows of " + engine::to_string(mind_->id)
                                        + ": " + why.message + "; nothing was changed, try again"};
    for (const auto& x : held_)
      if (x.client != 0)
        say_failed(x, *refusal_);
    std::erase_if(held_, [](const auto& x) { return x.client != 0; });
  }

  void say_decided(const wire::deliver& x, outcome&& todo) {
    auto answer = answer_to(x, std::move(todo));
    if (auto fits = measure(*x.what, answer); !fits) {
      on_failure(x, fits.error());
      return;
    }
    ahead_of_rows_ = true;
    answer.largest_row = mind_->own.largest_read();
    for (const auto& row : answer.todo.rows)
      answer.largest_row = std::max(answer.largest_row, row.value ? row.value->size() : 0);
    if (!answer.todo.rows.empty()) {
      ++commits_;
      if (reads_own_rows(mind_->id.kind))
        mind_->own.wrote(answer.todo.rows, commits_);
    }
    send(keeper_, std::move(answer));
  }

  /// Notes the size of an outcome. One that is too large fails here and not at the keeper, before
  /// the next decision builds on it.
  status measure(const message& cause, wire::commit& x) const {
    const auto& limit = mind_->deps.limit;
    if (limit) {
      x.stored_sends.reserve(x.todo.sends.size());
      for (const auto& letter : x.todo.sends)
        x.stored_sends.push_back(engine::encode_envelope(letter));
    }
    x.bytes = outcome_bytes(mind_->id, x.todo, x.stored_sends);
    if (!limit || x.bytes <= limit->bytes_max)
      return unit{};
    x.bytes -= overwritten_bytes(x.todo);
    if (x.bytes <= limit->bytes_max || !limit->applies())
      return unit{};
    return error{ec::too_large, std::string{name_of(cause)} + " to " + engine::to_string(mind_->id)
                                  + " would write " + std::to_string(x.bytes)
                                  + " bytes at once, a cluster takes at most "
                                  + std::to_string(limit->bytes_max) + "; nothing was changed"};
  }

  void say_again(const wire::deliver& x) {
    auto answer = answer_to(x);
    answer.again = true;
    send(keeper_, std::move(answer));
  }

  /// Like `say_again`, and no later message overtakes this one.
  void await_again(const wire::deliver& x, std::optional<error> failure) {
    awaited_ = x.number;
    auto answer = answer_to(x);
    answer.again = true;
    answer.keeps_order = true;
    answer.failure = std::move(failure);
    send(keeper_, std::move(answer));
  }

  void say_failed(const wire::deliver& x, const error& why) {
    auto answer = answer_to(x);
    answer.failure = why;
    send(keeper_, std::move(answer));
  }

  wire::commit answer_to(const wire::deliver& x, outcome&& todo = {}) {
    return {.epoch = epoch_,
            .slot = slot_,
            .number = x.number,
            .client = x.client,
            .todo = std::move(todo),
            .stored_sends = {},
            .failure = {},
            .decide_ms = mind_ ? std::exchange(mind_->decide_ms, 0) : 0};
  }

  std::uint64_t epoch_;
  std::uint64_t slot_;
  wire::shard_keeper_actor keeper_;
  std::optional<mind<Kind>> mind_; ///< or `thought_` has it
  std::uint64_t commits_ = 0;
  std::shared_ptr<thought<Kind>> thought_;
  std::list<wire::deliver> held_; ///< wait behind `thought_` or `awaited_`
  std::uint64_t awaited_ = 0;     ///< the delivery that must come again first; 0 = none
  bool slow_ = false;             ///< it goes to the slow lane then
  int failures_ = 0;              ///< of that delivery
  std::optional<error> refusal_;  ///< for clients, once it has failed too often
  bool ahead_of_rows_ = false;    ///< something was decided that may not be applied yet
};

} // namespace

wire::entity_actor spawn_entity(caf::actor_system& system,
                                const std::shared_ptr<const entity_deps>& deps, const entity_id& id,
                                std::uint64_t epoch, std::uint64_t slot,
                                const wire::shard_keeper_actor& keeper) {
  switch (id.kind) {
    case engine::entity_kind::workflow:
      return system.spawn<entity<workflow_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::instance:
      return system.spawn<entity<instance_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::step:
      return system.spawn<entity<step_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::job_template:
      return system.spawn<entity<template_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::breakpoints:
      return system.spawn<entity<breakpoints_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::signal:
      return system.spawn<entity<signal_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::triggers:
      return system.spawn<entity<triggers_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::cluster:
      return system.spawn<entity<cluster_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::purge:
      return system.spawn<entity<purge_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::schedule:
      return system.spawn<entity<schedule_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::census:
      return system.spawn<entity<census_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::permits:
      return system.spawn<entity<permits_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::records:
      return system.spawn<entity<records_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::metrics:
      return system.spawn<entity<metrics_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::audit:
      return system.spawn<entity<audit_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::blob_ledger:
      return system.spawn<entity<blob_ledger_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::bulk_actions:
      return system.spawn<entity<bulk_actions_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::deployments:
      return system.spawn<entity<deployments_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::output_data:
      return system.spawn<entity<output_data_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
    case engine::entity_kind::loop_part:
      break;
  }
  return system.spawn<entity<loop_part_kind>, caf::lazy_init>(deps, id, epoch, slot, keeper);
}

} // namespace tutti::actors
