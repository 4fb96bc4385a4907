#include "actors/shard/journal/keeper_actor.hpp"
#include "runtime/engine/machine/own_rows.hpp"

#include <algorithm>
#include <chrono>

namespace tutti::actors::keeper {

namespace {

/// Rows of confirmed letters that one batch erases; `outcome_limit` leaves room for them.
constexpr std::size_t erased_letters_max = 8192;

/// Of a batch that takes one step from its end to the start of the next.
constexpr std::size_t usual_rows = 16;
constexpr std::size_t usual_effects = 4;

/// The newest that passes, of the last `max`; else the end.
template <class T, class Test>
auto find_newest(std::vector<T>& in, std::size_t max, Test test) {
  const auto stop = in.rbegin() + static_cast<std::ptrdiff_t>(std::min(max, in.size()));
  const auto found = std::find_if(in.rbegin(), stop, test);
  return found == stop ? in.end() : std::prev(found.base());
}

/// Forgets a timer that was armed in the open batch, so that none of it gets to the disk. A run of
/// quick steps has one: else each would leave a grave in the queue of timers, which whoever leads
/// the shard next would have to step over.
bool take_back_timer(batch& open, std::string_view key) {
  constexpr std::size_t timers_max = 64;
  constexpr std::size_t rows_max = 1024;
  const auto timer = find_newest(open.armed, timers_max, [&](auto& x) { return x.first == key; });
  if (timer == open.armed.end())
    return false;
  const auto row = find_newest(open.rows, rows_max, [&](auto& x) { return x.key == key; });
  // A timer that has fired within this batch has an erase after its put, and that must stay.
  if (row == open.rows.end() || row->what != storage::row_op::kind::put)
    return false;
  *row = {};
  open.armed.erase(timer);
  return true;
}

} // namespace

// -- commits --------------------------------------------------------------------------------------

void shard_keeper::on_commit(wire::commit& x) {
  auto s = slots_.find(x.slot);
  if (!serving_ || x.epoch != epoch_ || s == slots_.end())
    return;
  auto& who = s->second;
  --who.unhandled;
  auto t = underway_.find(x.number);
  if (t == underway_.end())
    return;
  ++who.handled;
  t->second.is_awaited = false;
  if (recorder_.wants(x))
    recorder_.record(t->second.letter, x, t->second.delivered, deps_.entity.now());
  if (t->second.from == origin::letter) {
    --who.letters;
    if (who.held_by == 0)
      --letters_at_work_;
  }
  if (std::exchange(t->second.admitted, false)) {
    --who.admitted;
    if (who.held_by == 0)
      --admitted_at_work_;
    ++open_.admitted;
  }
  if (x.keeps_order || who.held_by == x.number)
    set_held_by(who, x.keeps_order ? x.number : 0);
  if (x.again) {
    on_again(x, t->second);
  } else if (x.failure) {
    set_aside(x.number, t->second, *x.failure);
  } else {
    make_room(x.bytes);
    settle(x.number);
    take(who, x);
  }
  flush_after_mail();
}

void shard_keeper::on_deciding_slowly(const wire::deciding_slowly& x) {
  auto s = slots_.find(x.slot);
  if (x.epoch != epoch_ || s == slots_.end())
    return;
  set_held_by(s->second, x.number);
  want_flush();
}

/// Batches do not wait for the letters of an entity that is held up.
void shard_keeper::set_held_by(slot& who, std::uint64_t number) {
  if (who.held_by == 0) {
    letters_at_work_ -= who.letters;
    admitted_at_work_ -= who.admitted;
  }
  who.held_by = number;
  if (who.held_by == 0) {
    letters_at_work_ += who.letters;
    admitted_at_work_ += who.admitted;
  }
}

/// The message was handled in the batch that is open now: its durable form goes with it.
void shard_keeper::settle(std::uint64_t number) {
  auto i = underway_.find(number);
  if (i->second.from == origin::timer)
    open_.rows.push_back(storage::erase_row(std::move(i->second.timer_key)));
  else if (i->second.in_rows)
    open_.rows.push_back(storage::erase_row(rows::pending(number)));
  underway_.erase(i);
}

void shard_keeper::take(slot& who, wire::commit& x) {
  auto& todo = x.todo;
  if (open_.outcomes++ == 0)
    open_.rows.reserve(usual_rows);
  tally_.add(todo.statuses);
  large_.note_row(x.slot, x.largest_row);
  if (!todo.rows.empty()) {
    ++who.commits_seen;
    if (reads_own_rows(who.id.kind))
      open_.commits.emplace_back(x.slot, who.commits_seen);
    change_log_.extend(who.id.kind, todo.rows);
    if (event_log_.extend(who.id.kind, todo))
      deps_.entity.sinks->set(event_log_.sinks());
    if (who.id.kind == engine::entity_kind::breakpoints)
      *deps_.entity.has_breakpoints = true;
    for (auto& row : todo.rows) {
      auto& op = open_.rows.emplace_back();
      op.key = std::move(row.key);
      if (row.value)
        op.value = std::move(*row.value);
      else
        op.what = storage::row_op::kind::erase;
    }
  }
  // What was handled may come from rows that are not applied yet, even if nothing came of it: an
  // entity that left before they are would be made anew without knowing.
  who.last_batch = open_.rows.empty() ? last_batch_ : last_batch_ + 1;
  take_timers(who.id, todo.timers);
  if (!todo.effects.empty())
    open_.work.reserve(usual_effects);
  for (auto& effect : todo.effects)
    open_.work.emplace_back(who.id, std::move(effect));
  if (x.client != 0 && !todo.answer && !todo.refusal)
    open_.deferred_clients.push_back(x.client);
  answer(x.client, todo);
  if (todo.at_rest)
    open_.leaving.push_back(x.slot);
  // Last: it may make new slots, which moves `who`.
  for (std::size_t i = 0; i < todo.sends.size(); ++i)
    post(std::move(todo.sends[i]),
         x.stored_sends.empty() ? std::string{} : std::move(x.stored_sends[i]));
  if (deps_.sabotage.release_early)
    release_words(open_);
}

void shard_keeper::take_timers(const entity_id& who,
                               const std::vector<engine::timer_change>& timers) {
  for (const auto& x : timers) {
    auto key = rows::timer(x.due, x.kind, who);
    if (!x.arm) {
      clock_.remove(key);
      if (!take_back_timer(open_, key))
        open_.rows.push_back(storage::erase_row(std::move(key)));
      continue;
    }
    rows::stored_timer timer{who, {x.kind, x.generation, x.due}};
    open_.rows.push_back(storage::put_row(key, encode_timer(timer)));
    clock_.arm(key, timer);
    plan_tick();
    open_.armed.emplace_back(std::move(key), std::move(timer));
  }
}

/// Inside the shard at once, to other shards through the outbox. `stored` is its stored form if
/// that is made and counted already, else empty.
void shard_keeper::post(envelope&& letter, std::string&& stored) {
  auto to = engine::shard_of(letter.to, deps_.entity.options->shards);
  if (to == deps_.shard) {
    deliver(std::move(letter), origin::letter, 0, {});
    return;
  }
  auto seq = book_.next_seq(to);
  if (stored.empty()) {
    stored = engine::encode_envelope(letter);
    open_.bytes += stored.size();
  }
  book_.add(to, {seq, std::move(letter)}, stored.size());
  open_.rows.push_back(storage::put_row(rows::outbox(to, seq), std::move(stored)));
  open_.letters.emplace_back(to, seq);
  ++deps_.counters->letters;
}

void shard_keeper::answer(std::uint64_t client, engine::outcome& todo) {
  for (auto& [who, what] : todo.late_answers)
    open_.replies.push_back(
      {who, std::make_shared<const engine::answer>(std::move(what)), nullptr, false});
  if (todo.client != 0)
    client = todo.client;
  if (client == 0)
    return;
  if (todo.refusal)
    open_.replies.push_back(
      {client, nullptr, std::make_shared<const error>(std::move(*todo.refusal)), false});
  else if (todo.answer)
    open_.replies.push_back(
      {client, std::make_shared<const engine::answer>(std::move(*todo.answer)), nullptr, false});
}

void shard_keeper::refuse(std::uint64_t client, error why, bool not_taken) {
  if (client != 0)
    send(deps_.gateway,
         wire::reply{client, nullptr, std::make_shared<const error>(std::move(why)), not_taken});
}

// -- batches --------------------------------------------------------------------------------------

/// The word to oneself queues behind the commits that already wait, so a batch takes them along.
void shard_keeper::want_flush() {
  if (flush_sent_ || in_flight_.size() >= deps_.limits.window)
    return;
  flush_sent_ = true;
  send(this, wire::flush{epoch_});
}

/// Like `want_flush`, but saves the message if it would be the next one. Call it last in a handler.
void shard_keeper::flush_after_mail() {
  if (!flush_sent_ && in_flight_.size() < deps_.limits.window && mailbox().empty())
    on_flush({epoch_});
  else
    want_flush();
}

void shard_keeper::on_flush(const wire::flush& x) {
  (x.at_last ? lingers_ : flush_sent_) = false;
  propose_soon();
  on_progress();
}

/// Messages inside the shard are answered within microseconds, as a rule. What they cause goes with
/// the cause, then: a run of quick steps is one entry of the log, not one for each step. The batch
/// does not grow for long, nor wait for an entity that thinks.
void shard_keeper::propose_soon() {
  // Each commit of an entity leads here, so a timer is needed only if none comes. It is coarse,
  // because it wakes two threads and cannot be cancelled.
  constexpr auto backstop = std::chrono::milliseconds{100};
  if (letters_at_work_ == 0) {
    propose();
    return;
  }
  // In a wave entities queue for a thread, and every message would be written as a pending row.
  const auto patient = open_.replies.empty() && in_wave();
  const std::size_t enough = patient ? 512 : 64;
  const auto linger = std::chrono::milliseconds{patient ? 250 : 10};
  const auto now = clock().now();
  if (!open_.lingers_since)
    open_.lingers_since = now;
  if (open_.outcomes >= enough || now - *open_.lingers_since >= linger)
    propose();
  else if (!std::exchange(lingers_, true))
    delayed_send(this, backstop, wire::flush{epoch_, true});
}

void shard_keeper::propose() {
  if (!serving_ || in_flight_.size() >= deps_.limits.window)
    return;
  close_batch();
  repeat_when_applied(std::exchange(open_.again, {}));
}

/// Counts what is about to enter the open batch, which is closed first if it would get too large.
void shard_keeper::make_room(std::size_t bytes) {
  if (open_.bytes > 0 && open_.bytes + bytes > deps_.limits.batch_bytes)
    close_batch();
  open_.bytes += bytes;
}

/// A batch that has nothing to commit stays open.
void shard_keeper::close_batch() {
  // What was delivered and is not handled yet must survive with its cause.
  for (auto number : fresh_) {
    auto i = underway_.find(number);
    if (i == underway_.end() || i->second.in_rows)
      continue;
    i->second.in_rows = true;
    open_.rows.push_back(
      storage::put_row(rows::pending(number), engine::encode_envelope(i->second.letter)));
    ++deps_.counters->pending_rows;
  }
  fresh_.clear();
  if (!deps_.sabotage.forget_inbox)
    book_.write_inbox(open_.rows);
  if (open_.rows.empty() && open_.says_nothing() && open_.leaving.empty()) {
    pace_.on_done(open_.admitted, 0);
    open_.bytes = open_.outcomes = open_.admitted = 0;
    open_.deferred_clients.clear();
    open_.lingers_since.reset();
    return;
  }
  book_.write_confirmed(open_.rows, erased_letters_max);
  // What a run of quick steps changes again and again goes to all disks once.
  storage::keep_last_changes(open_.rows);
  open_.number = ++last_batch_;
  tally_.close_batch(open_.number, open_.rows);
  open_.closed = clock().now();
  ++deps_.counters->proposals;
  deps_.counters->rows += open_.rows.size();
  backlog_bytes_ += open_.bytes;
  deps_.counters->backlog_bytes += open_.bytes;
  in_flight_.push_back(std::move(open_));
  open_ = {};
  propose_closed();
}

void shard_keeper::propose_closed() {
  for (; proposed_ < std::min(in_flight_.size(), deps_.limits.window); ++proposed_) {
    auto& next = in_flight_[proposed_];
    send(deps_.log, wire::proposal{epoch_, next.number, deps_.shard, std::move(next.rows)},
         self_handle());
  }
}

void shard_keeper::on_committed(const wire::committed& x) {
  if (x.epoch != epoch_)
    return;
  while (proposed_ > 0 && in_flight_.front().number <= x.batch) {
    auto first = std::move(in_flight_.front());
    in_flight_.pop_front();
    --proposed_;
    backlog_bytes_ -= first.bytes;
    deps_.counters->backlog_bytes -= first.bytes;
    applied_batch_ = first.number;
    pace_.on_done(first.admitted, first.bytes);
    deps_.counters->commit_times.observe(
      static_cast<std::uint64_t>((clock().now() - first.closed) / std::chrono::microseconds{1}));
    tally_.on_committed(first.number, *deps_.counters->activity);
    release(first);
  }
  propose_closed();
  propose_soon();
  on_progress();
}

void shard_keeper::on_not_committed(const wire::not_committed& x) {
  if (x.epoch == epoch_)
    stop_serving(x.why);
}

void shard_keeper::release_words(batch& gone) {
  // Jobs go before replies, so that the response to a worker's result can carry the next job.
  std::vector<engine::worker_order> orders;
  for (auto& [who, what] : gone.work)
    if (auto* order = std::get_if<engine::worker_order>(&what)) {
      orders.reserve(gone.work.size());
      orders.push_back(std::move(*order));
    }
  if (!orders.empty() && deps_.broker)
    deps_.broker->carry_out(std::move(orders));
  for (auto& x : gone.replies)
    send(deps_.gateway, std::move(x));
  gone.replies.clear();
  for (auto& [who, what] : gone.work)
    if (!std::holds_alternative<engine::worker_order>(what))
      send(deps_.executor,
           wire::work{who, std::make_shared<const engine::effect>(std::move(what)), epoch_});
  gone.work.clear();
}

void shard_keeper::release(batch& gone) {
  end_pause_if_resumed();
  if (paused_)
    for (auto& effect : std::exchange(gone.work, {}))
      held_.work.push_back(std::move(effect));
  release_words(gone);
  std::sort(gone.letters.begin(), gone.letters.end());
  for (auto i = gone.letters.begin(); i != gone.letters.end(); ++i)
    if (auto next = std::next(i); next == gone.letters.end() || next->first != i->first) {
      book_.release(i->first, i->second);
      send_next_letters(i->first);
    }
  for (auto [from, seq] : book_.committed_inbox(gone.number))
    confirm_letters(from, seq);
  for (auto [number, seen] : gone.commits)
    if (auto i = slots_.find(number); i != slots_.end())
      i->second.commits_applied = seen;
  for (auto& [key, timer] : gone.armed)
    clock_.settle(std::move(key), std::move(timer));
  for (auto number : gone.leaving)
    if (auto i = slots_.find(number); i != slots_.end() && may_leave(i->second))
      drop_slot(number);
  // A shard that is through with a wave spawns nothing more that would push these out.
  for (auto left = gone.admitted; left > 0 && slots_.size() > entities_max(); --left)
    drop_some();
  drop_large();
  repeat(gone.again);
  plan_tick();
}

} // namespace tutti::actors::keeper
