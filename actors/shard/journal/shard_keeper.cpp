#include "actors/shard/journal/keeper_actor.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/entities/census/state.hpp"
#include "runtime/engine/rows/tables.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <chrono>

namespace tutti::actors {

namespace keeper {

// -- leadership -----------------------------------------------------------------------------------

/// All that was committed before is applied, and nothing of an older leader can come behind: the
/// log commits an entry of the new term first.
void shard_keeper::on_lead(const wire::lead& x) {
  if (serving_)
    stop_serving({ec::unavailable, "the shard has a new term"});
  epoch_ = x.term;
  last_batch_ = 0;
  applied_batch_ = 0;
  is_elected_ = true;
  follow_clock();
}

/// Starts to serve, waits, or gives up leadership, depending on the state of the node's clock.
void shard_keeper::follow_clock() {
  if (!is_elected_)
    return;
  const auto duty = deps_.duty();
  if (duty == cluster::leader_duty::hand_over) {
    stop_serving({ec::unavailable, "the leader of shard " + std::to_string(deps_.shard)
                                     + " has a wrong clock, and hands the shard over; try again"});
    send(deps_.log, wire::campaign{deps_.shard, epoch_, ec::precondition_failed}, self_handle());
  } else if (!serving_ && duty == cluster::leader_duty::serve) {
    recover();
  } else if (!serving_) {
    why_not_ = "the leader of shard " + std::to_string(deps_.shard)
               + " has not compared its clock with enough members yet; try again";
  }
}

void shard_keeper::recover() {
  auto& disk = *deps_.entity.rows;
  auto letters = book_.load(disk);
  auto timers = deps_.sabotage.forget_timers ? status{unit{}} : clock_.load(disk);
  auto waiting = recovery_.load(disk);
  auto changes = change_log_.load(disk);
  auto events = event_log_.load(disk);
  auto counts = tally_.load(disk);
  auto pause = load_pause();
  for (auto* ok : {&counts, &letters, &timers, &waiting, &changes, &events, &pause})
    if (!*ok) {
      log::error("shard-not-readable",
                 {{"shard", std::to_string(deps_.shard)}, {"why", ok->error().message}});
      stop_serving({ec::unavailable, "shard " + std::to_string(deps_.shard)
                                       + " cannot be read now; try again (" + ok->error().message
                                       + ")"});
      send(deps_.log, wire::campaign{deps_.shard, epoch_, ok->error().code}, self_handle());
      return;
    }
  deps_.entity.sinks->set(event_log_.sinks());
  look_for_breakpoints();
  serving_ = true;
  why_not_.clear();
  log::debug("shard-led", {{"shard", std::to_string(deps_.shard)},
                           {"term", std::to_string(epoch_)},
                           {"pending", std::to_string(recovery_.pending_count())}});
  ++deps_.counters->serving;
  last_number_ = std::max(last_number_, recovery_.last_pending());
  for (shard_no to = 0; to < deps_.entity.options->shards; ++to) {
    if (to == deps_.shard)
      continue;
    resend(to);
    if (auto peer = deps_.peer(to))
      send(peer, wire::letters_wanted{deps_.shard});
  }
  const auto is_indexed = engine::has_use_index(disk);
  const auto lacks_retention = engine::census_lacks_retention(
    disk, deps_.entity.options->signal_retention_ms, deps_.entity.options->partition_retention_ms);
  if (!is_indexed || !*is_indexed || lacks_retention
      || engine::census_is_outdated(disk, deps_.entity.options->retention))
    deliver({engine::census_entity(deps_.shard), engine::make_message(engine::resume_entity{})},
            origin::request, 0, {});
  admit_due();
}

/// After a failed read, each step reads the row of its workflow itself.
void shard_keeper::look_for_breakpoints() {
  auto found = false;
  const auto [from, to] = rows::table(rows::table_named("breakpoints"));
  const auto ok = deps_.entity.rows->scan(from, to, [&](std::string_view, std::string_view) {
    found = true;
    return false;
  });
  *deps_.entity.has_breakpoints = found || !ok;
}

/// The clients that may get no response from the next leader, because their request is not
/// committed, or because their response is only in the memory of this node.
std::set<std::uint64_t> shard_keeper::waiting_clients() const {
  std::set<std::uint64_t> clients;
  for (const auto& [number, delivery] : underway_)
    if (delivery.client != 0)
      clients.insert(delivery.client);
  const auto add_clients_of = [&](const batch& uncommitted) {
    clients.insert(uncommitted.deferred_clients.begin(), uncommitted.deferred_clients.end());
    for (const auto& reply : uncommitted.replies)
      clients.insert(reply.client);
  };
  std::ranges::for_each(in_flight_, add_clients_of);
  add_clients_of(open_);
  return clients;
}

/// Memory that ran ahead of the log dies here, and with it every actor of the shard.
void shard_keeper::stop_serving(const error& why) {
  if (serving_)
    --deps_.counters->serving;
  if (serving_ && deps_.broker)
    deps_.broker->drop_shard(deps_.shard);
  serving_ = is_elected_ = false;
  deps_.entity.sinks->set(nullptr);
  why_not_ = why.message;
  error answer{ec::unavailable, why.message};
  const auto waiting = waiting_clients();
  deps_.counters->active -= static_cast<std::int64_t>(slots_.size());
  slots_.clear();
  by_id_.clear();
  large_.clear();
  recent_.clear();
  underway_.clear();
  fresh_.clear();
  in_flight_.clear();
  proposed_ = 0;
  deps_.counters->backlog_bytes -= std::exchange(backlog_bytes_, 0);
  open_ = {};
  held_ = {};
  flush_sent_ = false;
  letters_at_work_ = 0;
  lingers_ = false;
  sweep_planned_ = false;
  post_check_planned_ = false;
  on_their_way_.clear();
  outbox_failures_ = 0;
  book_ = {};
  clock_ = shard_clock{deps_.limits.timer_window};
  ++tick_generation_;
  tick_due_ = 0;
  timer_failures_ = 0;
  recovery_ = {};
  admitted_at_work_ = 0;
  due_work_waits_ = false;
  pace_ = {};
  first_held_trigger_.reset();
  first_held_expiry_.reset();
  publish_load();
  for (auto client : waiting)
    refuse(client, answer);
}

// -- deliveries -----------------------------------------------------------------------------------

void shard_keeper::deliver(envelope&& letter, origin from, std::uint64_t client,
                           std::string timer_key) {
  if (!recovery_.empty())
    recover_entity(letter.to);
  if (letter.what->is<engine::step_ended>())
    deps_.counters->activity->count_step();
  else if (const auto* x = letter.what->get_if<engine::create_run>(); x && !x->spec.iteration)
    deps_.counters->activity->count_start(x->spec, deps_.entity.now());
  auto number = ++last_number_;
  auto& t = underway_[number];
  t.letter = std::move(letter);
  t.from = from;
  t.client = client;
  t.admitted = from == origin::timer;
  t.timer_key = std::move(timer_key);
  if (from == origin::letter)
    fresh_.push_back(number);
  hand(number, t);
}

void shard_keeper::hand(std::uint64_t number, tracked& what) {
  if (const auto* count = what.letter.what->get_if<engine::count_holders>();
      count && count->next_key.empty() && !passes_barrier(number, what))
    return;
  auto& to = slot_of(what.letter.to);
  ++to.unhandled;
  if (what.delivered == 0)
    what.delivered = to.used;
  if (what.from == origin::letter) {
    ++to.letters;
    if (to.held_by == 0)
      ++letters_at_work_;
  }
  if (what.admitted) {
    ++to.admitted;
    if (to.held_by == 0)
      ++admitted_at_work_;
  }
  ++deps_.counters->deliveries;
  delivery_rate_.count(to.used);
  if (log::enabled(log::level::debug))
    log::debug("deliver", {{"shard", std::to_string(deps_.shard)},
                           {"number", std::to_string(number)},
                           {"to", engine::to_string(what.letter.to)},
                           {"what", std::string{name_of(*what.letter.what)}}});
  const auto applied = to.last_batch <= applied_batch_ ? to.commits_seen : to.commits_applied;
  send(to.handle, wire::deliver{number, what.client, what.letter.what, applied});
}

slot& shard_keeper::slot_of(const entity_id& id) {
  auto now = deps_.entity.now();
  if (auto i = by_id_.find(id); i != by_id_.end()) {
    auto& known = slots_[i->second];
    known.used = now;
    recent_.splice(recent_.begin(), recent_, known.place);
    return known;
  }
  if (slots_.size() >= entities_max())
    drop_some();
  auto number = ++last_slot_;
  auto& fresh = slots_[number];
  fresh.id = id;
  fresh.used = fresh.spawned = now;
  fresh.handle = spawn_entity(system(), entity_deps_, id, epoch_, number, self_handle());
  recent_.push_front(number);
  fresh.place = recent_.begin();
  by_id_.emplace(id, number);
  if (!large_.empty() && id.kind == engine::entity_kind::step)
    if (const auto run = by_id_.find(engine::run_of(id)); run != by_id_.end())
      large_.share_run(number, run->second);
  ++deps_.counters->spawned;
  ++deps_.counters->active;
  if (!sweep_planned_) {
    sweep_planned_ = true;
    delayed_send(this, std::chrono::milliseconds{deps_.limits.passivate_after_ms},
                 wire::sweep{epoch_});
  }
  return fresh;
}

bool shard_keeper::may_leave(const slot& who) const {
  return who.unhandled == 0 && who.held_by == 0 && who.last_batch <= applied_batch_;
}

void shard_keeper::drop_slot(std::uint64_t number) {
  auto i = slots_.find(number);
  by_id_.erase(i->second.id);
  recent_.erase(i->second.place);
  slots_.erase(i);
  large_.erase(number);
  --deps_.counters->active;
}

/// Makes room: the ones longest idle go, unless something of theirs is still on its way.
void shard_keeper::drop_some() {
  constexpr auto looks = 16;
  auto i = recent_.end();
  for (auto n = 0; n < looks && i != recent_.begin(); ++n) {
    auto number = *--i;
    auto& s = slots_[number];
    if (may_leave(s)) {
      ++i;
      drop_slot(number);
    } else if (s.held_by != 0) {
      // It may stay for long, and must not hide the others from the next looks.
      s.used = deps_.entity.now();
      recent_.splice(recent_.begin(), recent_, i++);
    }
  }
}

void shard_keeper::drop_large() {
  for (auto number = large_.next(0);
       number != 0 && deps_.counters->large_entity_bytes > deps_.limits.large_entity_bytes_max;
       number = large_.next(number))
    if (may_leave(slots_[number]))
      drop_slot(number);
}

} // namespace keeper

wire::shard_keeper_actor spawn_shard_keeper(caf::actor_system& system, keeper_deps deps) {
  return system.spawn<keeper::shard_keeper>(std::move(deps));
}

void recheck_time(const shard_map& keepers) {
  for (engine::shard_no shard = 0; shard < keepers.size(); ++shard)
    caf::anon_send(keepers.keeper(shard), wire::tick{});
}

} // namespace tutti::actors
