#include "actors/executors/scheduler/executor_actor.hpp"
#include "actors/executors/scheduler/job_words.hpp"
#include "runtime/base/log.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace tutti::actors::execution {

namespace {

constexpr auto look_pause = std::chrono::milliseconds{1'000};

/// Looks between two words to supervisors that this node is in touch.
constexpr int looks_per_word = 5;

/// A supervisor kills its job 0.7 leases after the last renewal. That must be before the other
/// members give the job up, even with the shortest lease.
constexpr std::int64_t renewal_silence_ms = job_lease::base_ms / 4;

engine::job_update expired_job(const std::string& uuid, engine::time_ms now) {
  auto update = lost_job(uuid, now);
  update.is_lease_expired = true;
  return update;
}

std::int64_t lease_of(const search& sought) {
  return job_lease::on_member(sought.order().job.lease_ms);
}

bool had_majority_within(const job_peers& peers, std::int64_t age_ms) {
  auto members = peers.other_members();
  auto heard = std::count_if(members.begin(), members.end(),
                             [&](auto& x) { return x.unheard_ms < age_ms; });
  const auto twice = 2 * (static_cast<std::size_t>(heard) + 1);
  return twice > members.size() + 1 || (twice == members.size() + 1 && peers.casts_vote());
}

} // namespace

bool executor::in_touch() const {
  return !deps_.peers || had_majority_within(*deps_.peers, job_lease::base_ms / 2);
}

std::vector<jobs::peer> executor::members_in_full() const {
  auto out = deps_.peers->other_members();
  for (auto& x : out)
    x.agreed_silence_ms = deps_.peers->agreed_silence_ms(x.node);
  return out;
}

bool executor::may_be_given_up() const {
  if (!has_rivals())
    return false;
  // After a standstill the links may be back before this actor runs, but its look is overdue.
  const auto overdue = look_pause + std::chrono::milliseconds{job_lease::base_ms / 2};
  return (looking_ && clock().now() - look_planned_ > overdue) || !in_touch();
}

bool executor::is_superseded(const launch_order& what) const {
  return fence_.is_too_late(what) || (deps_.peers && !deps_.peers->leads(what.step, what.term));
}

void executor::order(order_kind kind, const std::string& uuid, std::int64_t seq) {
  if (!deps_.peers)
    return;
  std::uint64_t to = 0;
  if (auto i = searches_.find(uuid); i != searches_.end())
    to = i->second.is_offered() ? i->second.offered_to() : i->second.holder();
  else if (deps_.runner->knows(uuid))
    return;
  deps_.peers->send_job_order(to, {kind, uuid, seq});
}

void executor::seek(launch_order what) {
  const auto uuid = what.job.step_uuid;
  note("job-sought", uuid, what.term);
  // An older order for it may still wait here for a place: nobody would hear what becomes of it.
  queue_.remove(uuid);
  decline_offer(uuid);
  auto& state = searches_.insert_or_assign(uuid, search{std::move(what)}).first->second;
  state.started_ms = deps_.steady_now().ms;
  state.seek(numbers_.next());
  ask(state, state.look(members_in_full(), lease_of(state), state.number()));
  settle(uuid);
  look_later();
}

void executor::ask(const search& what, const std::vector<jobs::node_no>& whom) {
  for (auto node : whom)
    deps_.peers->send_job_request(node, {0, what.order().job.step_uuid, what.order().step,
                                         what.order().term, what.number()});
}

bool executor::is_settled(const search& x) const {
  return !may_be_given_up() && x.nobody_has_it(deps_.peers->other_members());
}

void executor::settle(const std::string& uuid) {
  auto i = searches_.find(uuid);
  if (i == searches_.end())
    return;
  auto& state = i->second;
  state.rule_out_absent(deps_.peers->other_members(), deps_.steady_now(), job_lease::base_ms);
  if (state.question != 0 || !is_settled(state))
    return;
  state.question = numbers_.next();
  deps_.peers->confirm_lead(state.order().step, state.order().term,
                            [to = caf::actor_cast<caf::actor>(this->address()), uuid,
                             question = state.question](bool leads) {
                              caf::anon_send(to, wire::search_confirmed{uuid, question, leads});
                            });
}

void executor::on_confirmed(const wire::search_confirmed& x) {
  auto i = searches_.find(x.step_uuid);
  if (i == searches_.end() || i->second.question != x.question)
    return;
  // If it cannot be said now, a look asks again.
  i->second.question = 0;
  if (!x.leads || !is_settled(i->second) || fence_.is_too_late(i->second.order()))
    return;
  const auto here = deps_.runner->has_record(x.step_uuid);
  if (!here)
    return;
  auto found = std::move(i->second);
  searches_.erase(i);
  if (*here) {
    adopt(x.step_uuid, found.order().step);
    if (found.ended)
      end_job(x.step_uuid);
  } else if (found.may_be_lost())
    tell(found.order().step, expired_job(x.step_uuid, deps_.now()));
  else if (found.ended)
    tell(found.order().step, unstarted_job(x.step_uuid, deps_.now()));
  else
    start_job(found.order());
}

void executor::on_asked(const wire::job_asked& x) {
  if (log::enabled(log::level::debug))
    log::debug("job-asked", {{"job", x.step_uuid}, {"node", std::to_string(x.node)}});
  if (numbers_.is_own(x.number))
    return on_asked_back(x);
  // Whoever asks relies on it that no order of an older term starts the job here afterwards.
  if (has_rivals())
    fence_.raise(x.step, x.term);
  // Only a leader of the past still asks for it, and he must not look for another place.
  if (fence_.is_finished(x.step_uuid))
    return answer(x.node, x.step_uuid, true, x.number);
  if (auto offered = offers_.find(x.step_uuid); offered != offers_.end()) {
    if (offered->second.from == x.node && offered->second.number == x.number)
      return ask_back(x.step_uuid, offered->second);
    // Somebody else seeks it, so the offer is void.
    drop_offer(x.step_uuid);
  }
  // What waits here is for the newest leader to start.
  auto* waits = queue_.find(x.step_uuid);
  if (waits && waits->term < x.term) {
    queue_.remove(x.step_uuid);
    waits = nullptr;
  }
  // Without an answer he asks again. A "no" would be too early while an offer is open, and
  // misleading while a node has the job that he may not have heard of yet.
  if (auto i = searches_.find(x.step_uuid);
      i != searches_.end() && (i->second.is_offered() || i->second.holder() != 0))
    return;
  const auto here = deps_.runner->has_record(x.step_uuid);
  if (!here)
    return;
  if (*here)
    adopt(x.step_uuid, x.step);
  answer(x.node, x.step_uuid, *here || waits != nullptr, x.number);
}

void executor::on_asked_back(const wire::job_asked& x) {
  const auto i = searches_.find(x.step_uuid);
  const auto stands = i != searches_.end() && i->second.offered_to() == x.node
                      && i->second.number() == x.number && !i->second.ended
                      && !is_superseded(i->second.order()) && !may_be_given_up();
  answer(x.node, x.step_uuid, stands, x.number);
}

void executor::adopt(const std::string& uuid, const engine::entity_id& step) {
  steps_[uuid] = step;
  places_.adopt(uuid);
  deps_.slots->take(uuid, step);
  if (auto ok = deps_.runner->attach(uuid); !ok)
    log::warning("job-not-attached", {{"why", ok.error().message}});
  look_later();
}

void executor::answer(std::uint64_t node, const std::string& uuid, bool found,
                      std::uint64_t number) {
  wire::job_answer response{0, uuid, found, deps_.peers->incarnation(), number};
  if (!found)
    response.absence = jobs::report_absence(deps_.peers->other_members(), deps_.steady_now());
  deps_.peers->send_job_response(node, response);
}

void executor::on_answer(const wire::job_answer& x) {
  if (log::enabled(log::level::debug))
    log::debug("job-answer", {{"job", x.step_uuid},
                              {"node", std::to_string(x.node)},
                              {"found", x.found ? "1" : "0"}});
  if (auto offered = offers_.find(x.step_uuid); offered != offers_.end()
                                                && offered->second.from == x.node
                                                && offered->second.number == x.number)
    return on_confirmed_offer(x);
  auto i = searches_.find(x.step_uuid);
  if (i == searches_.end())
    return;
  jobs::peer from;
  from.node = x.node;
  from.incarnation = x.incarnation;
  for (auto& peer : deps_.peers->other_members())
    if (peer.node == x.node && from.incarnation == 0)
      from.incarnation = peer.incarnation;
  switch (i->second.on_answer(from, x.found, x.number)) {
    case search::answer_kind::held:
      if (i->second.ended)
        deps_.peers->send_job_order(x.node, {order_kind::terminate, x.step_uuid});
      break;
    case search::answer_kind::no:
      i->second.add_report(x.node, x.absence, deps_.steady_now().ms);
      settle(x.step_uuid);
      break;
    case search::answer_kind::refused:
      on_refused(x.node, i->second);
      break;
    case search::answer_kind::ignored:
      break;
  }
}

void executor::on_refused(std::uint64_t node, const search& what) {
  auto back = what.order();
  auto ended = what.ended;
  searches_.erase(back.job.step_uuid);
  places_.fill(node);
  if (is_superseded(back))
    return;
  if (ended)
    tell(back.step, unstarted_job(back.job.step_uuid, deps_.now()));
  else if (may_be_given_up())
    seek(std::move(back));
  else
    place(std::move(back));
}

void executor::on_order(const wire::job_order& x) {
  switch (x.kind) {
    case order_kind::terminate:
      end_job(x.step_uuid);
      return;
    case order_kind::forget:
      forget(x.step_uuid);
      return;
    case order_kind::confirm_external_id:
      deps_.runner->confirm_external_id(x.step_uuid, x.seq);
      return;
    case order_kind::erase:
      erase(x.step_uuid);
  }
}

void executor::look_later() {
  const auto is_idle = searches_.empty() && steps_.empty() && untold_.empty() && offers_.empty()
                       && queue_.empty();
  if (looking_ || (survivors_.empty() && !queue_.may_reserve() && (!deps_.peers || is_idle)))
    return;
  looking_ = true;
  look_planned_ = clock().now();
  delayed_send(this, look_pause, wire::look_around{});
}

void executor::on_look_around() {
  review_survivors();
  const auto was_reserving = abroad_.is_armed();
  watch_overdue_abroad();
  if (queue_.may_reserve() || was_reserving)
    start_waiting();
  // Jobs become overdue, and reservations pause, without an event.
  if (deps_.peers && room_to_tell() != told_room_)
    room_later();
  const auto given_up = may_be_given_up();
  looking_ = false;
  if (!deps_.peers)
    return look_later();
  deps_.runner->set_draining(deps_.peers->is_draining_here());
  const auto members = members_in_full();
  std::vector<std::string> sought;
  // Who leads a step next, also if it is this node again, searches for its job himself. What
  // becomes of an offer has to be known before that.
  std::erase_if(searches_,
                [&](auto& x) { return !x.second.is_offered() && is_superseded(x.second.order()); });
  for (auto& [uuid, state] : searches_) {
    ask(state, state.look(members, lease_of(state), numbers_.next()));
    if (!state.is_offered() && state.holder() == 0)
      sought.push_back(uuid);
    // What a majority said before a standstill is void.
    if (given_up)
      state.question = 0;
    // Links lose messages.
    if (state.ended && state.holder() != 0)
      order(order_kind::terminate, uuid);
  }
  for (auto& uuid : sought)
    settle(uuid);
  std::vector<std::string> stale;
  for (auto& [uuid, x] : offers_)
    if (!is_fresh(x))
      stale.push_back(uuid);
  for (auto& uuid : stale)
    drop_offer(uuid);
  for (auto& end : untold_.look())
    if (auto step = steps_.find(end.step_uuid); step != steps_.end())
      tell(step->second, end);
  if (given_up)
    doubt_queue();
  else if (++looks_ % looks_per_word == 0
           && (!has_rivals() || had_majority_within(*deps_.peers, renewal_silence_ms)))
    deps_.runner->keep_alive();
  drop_jobs_of_past_terms();
  publish_waiting();
  look_later();
}

void executor::drop_jobs_of_past_terms() {
  const auto is_past = [this](const auto& entry) {
    return !deps_.peers->leads(entry.second, entry.first.second);
  };
  if (std::erase_if(waiting_terms_, is_past) == 0)
    return;
  const auto size_before = queue_.size();
  queue_.remove_if(
    [this](const auto& what) { return what.job.awaits_placement && is_superseded(what); });
  overflow_.remove_if([this](const auto& what) { return is_superseded(what); });
  recall(size_before - queue_.size());
}

void executor::doubt_queue() {
  for (auto& one : queue_.take_all()) {
    if (is_superseded(one))
      continue;
    if (one.job.awaits_placement)
      queue_.push(std::move(one));
    else
      seek(std::move(one));
  }
}

} // namespace tutti::actors::execution
