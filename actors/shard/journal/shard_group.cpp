#include "actors/shard/journal/shard_group.hpp"

#include "actors/shard/journal/shard_group_log.hpp"
#include "runtime/base/log.hpp"
#include "storage/journal/row_batch.hpp"

#include <algorithm>
#include <utility>

namespace tutti::actors {

namespace {

/// Of those that came and were not installed.
constexpr std::size_t pictures_max = 2;

} // namespace

shard_group::shard_group(storage::shard_id shard, const group_settings& settings,
                         group_listener& listener)
  : shard_(shard),
    settings_(settings),
    listener_(listener),
    fence_(std::make_shared<write_fence>(write_fence{shard})),
    retention_({settings.log_keep, settings.log_keep_bytes, settings.catch_up_bytes_max,
                settings.election_ticks}) {}

shard_group::~shard_group() = default;

result<std::unique_ptr<shard_group>> shard_group::open(const storage::node_store& store,
                                                       storage::shard_id shard,
                                                       const group_settings& settings,
                                                       group_listener& listener) {
  auto at = store.position(shard);
  if (!at)
    return at.error();
  std::unique_ptr<shard_group> out{new shard_group{shard, settings, listener}};
  out->log_ = std::make_unique<told_log>(store, shard);
  raft::replica_settings how;
  how.id = settings.node;
  how.seed = settings.node * 0x10001 + shard + at->hard.term;
  how.election_ticks = settings.election_ticks;
  how.heartbeat_ticks = settings.heartbeat_ticks;
  auto replica = raft::replica::open(how, *at, *out->log_);
  if (!replica)
    return replica.error();
  out->replica_.emplace(std::move(*replica));
  out->term_ = at->hard.term;
  out->applied_ = out->committed_ = {at->applied, at->applied_term};
  out->known_applied_ = at->applied;
  out->members_since_ = at->applied;
  out->cut_ = out->known_cut_ = at->truncated;
  if (auto ok = out->set_members(at->conf_state); !ok)
    return ok.error();
  return out;
}

status shard_group::set_members(std::string_view conf_state) {
  sole_ = false;
  members_.clear();
  if (conf_state.empty())
    return unit{};
  auto members = raft::members_of(conf_state);
  if (!members)
    return members.error();
  members_ = std::move(*members);
  sole_ = members_.size() == 1 && members_.front() == raft::member{settings_.node, true};
  return unit{};
}

// -- input ----------------------------------------------------------------------------------------

status shard_group::propose(wire::proposal what) {
  if (!takes_proposals(what.epoch)) {
    listener_.on_not_committed(shard_, what.epoch, what.batch,
                               {ec::unavailable, "the term is over"});
    return unit{};
  }
  if (auto ok = busy(); !ok)
    return ok;
  if (held_.empty())
    return enter(std::move(what));
  held_.push_back(std::move(what));
  return unit{};
}

status shard_group::enter(wire::proposal what) {
  auto bare = sole_ && !members_change_;
  const auto data = bare ? std::string{} : storage::encode_rows(what.rows);
  if (data.size() > RAFTC_MAX_ENTRY_BYTES) {
    const error why{ec::too_large, name() + ": a batch of changes has "
                                     + std::to_string(data.size()) + " bytes, at most "
                                     + std::to_string(RAFTC_MAX_ENTRY_BYTES)
                                     + " can be replicated"};
    log::warning("batch-too-large", {{"shard", std::to_string(shard_)}, {"why", why.message}});
    listener_.on_not_committed(shard_, what.epoch, what.batch, why);
    // Later batches build on this one, so the keeper has to begin again in a new term.
    return resign(1);
  }
  auto at = replica_->propose(data);
  if (at) {
    waiting_.push_back({*at, what.batch, std::move(what.rows), bare});
    return unit{};
  }
  if (replica_->dead() || at.error().code != ec::unavailable)
    return at.error();
  held_.push_front(std::move(what));
  return unit{};
}

status shard_group::enter_held() {
  while (!held_.empty()) {
    auto count = held_.size();
    auto next = std::move(held_.front());
    held_.pop_front();
    if (auto ok = enter(std::move(next)); !ok)
      return ok;
    if (held_.size() == count)
      break;
  }
  return unit{};
}

status shard_group::step(const wire::raft_mail& what) {
  if (what.type == RAFTC_MSG_APPEND || what.type == RAFTC_MSG_SNAPSHOT
      || what.type == RAFTC_MSG_HEARTBEAT)
    silent_ticks_ = 0;
  // The leader repeats what is needed when it hears that the snapshot is installed.
  if (installing_)
    return unit{};
  // Whoever has no copy any more has forgotten what was committed with it: its vote could make a
  // member lead that never had it.
  if (members_.empty() && (what.type == RAFTC_MSG_VOTE || what.type == RAFTC_MSG_PRE_VOTE))
    return unit{};
  if (what.type == RAFTC_MSG_SNAPSHOT) {
    if (!what.picture)
      return unit{};
    pictures_[what.picture->header().applied] = what.picture;
    if (pictures_.size() > pictures_max)
      pictures_.erase(pictures_.begin());
  }
  auto sign_of_life = what.type == RAFTC_MSG_HEARTBEAT || what.type == RAFTC_MSG_HEARTBEAT_RESPONSE;
  if (!sign_of_life) {
    // Somebody lacks the leader, who shows itself then.
    if (rest_.resting() && !leading_ && what.from != leader_)
      say_rest(wire::rest_word::kind::wake, leader_, 0);
    if (auto ok = busy(); !ok)
      return ok;
  }
  auto ok = replica_->step(what.bytes);
  if (ok && leading_)
    note_progress(what.from);
  if (ok || replica_->dead())
    return ok;
  if (log::enabled(log::level::debug))
    log::debug("raft-mail-ignored",
               {{"shard", std::to_string(shard_)}, {"why", ok.error().message}});
  return unit{};
}

void shard_group::note_progress(raft::node_no member) {
  if (auto match = replica_->peer_match(member))
    retention_.on_heard(member, *match);
}

status shard_group::tick(const std::set<raft::node_no>& up) {
  if (installing_)
    return unit{};
  ++silent_ticks_;
  retention_.tick();
  if (auto ok = replica_->tick(); !ok)
    return ok.error();
  if (resignation_)
    return tick_resignation(up);
  if (leading_)
    return rest_if_quiet(up);
  if (leader_ == 0 && rest_.campaign_tick())
    return campaign_again();
  return unit{};
}

status shard_group::campaign() {
  return replica_->campaign();
}

status shard_group::report_picture(raft::node_no member, bool delivered) {
  if (!delivered)
    retention_.forget(member);
  return replica_->report_snapshot(member, delivered);
}

status shard_group::change_members(std::span<const raft::conf_change> changes) {
  if (auto ok = busy(); !ok)
    return ok;
  auto at = replica_->propose_conf(changes);
  if (!at)
    return at.error();
  // What is proposed from now on may be read by others.
  members_change_ = true;
  return unit{};
}

status shard_group::transfer(raft::node_no to) {
  if (auto ok = busy(); !ok)
    return ok;
  return replica_->transfer(to);
}

status shard_group::read_index(std::string_view context) {
  return replica_->read_index(context);
}

void shard_group::wait_applied(storage::log_index index, std::string context) {
  // A word that nobody waits for any more is told too, and ignored.
  constexpr std::size_t waiting_max = 1000;
  if (reads_.size() >= waiting_max)
    reads_.erase(reads_.begin());
  reads_.emplace_back(index, std::move(context));
  serve_reads();
}

void shard_group::serve_reads() {
  std::erase_if(reads_, [&](const auto& x) {
    if (x.first > known_applied_)
      return false;
    listener_.on_read(shard_, x.second);
    return true;
  });
}

bool shard_group::votes() const {
  return std::any_of(members_.begin(), members_.end(),
                     [&](auto& x) { return x.id == settings_.node && x.voter; });
}

const raft::member* shard_group::member(raft::node_no node) const {
  auto found = std::find_if(members_.begin(), members_.end(),
                            [&](auto& x) { return x.id == node; });
  return found == members_.end() ? nullptr : &*found;
}

result<cluster::shard_view> shard_group::look() {
  // A member that lacks no more than this has it before anybody waits for it.
  constexpr storage::log_index near = 64;
  auto now = replica_->state();
  if (!now)
    return now.error();
  cluster::shard_view out;
  out.shard = static_cast<cluster::shard_no>(shard_);
  out.leader = settings_.node;
  out.applied = applied_.index;
  // Whoever was removed has to stay until a majority knows of it. Members of a group that rests
  // have said that they know all, which the replica need not have heard.
  auto known = rest_.resting() || now->quorum_commit >= members_since_;
  out.changing = now->conf_pending || now->joint || now->transferee != 0 || !known;
  auto has_all = [&](raft::node_no member) {
    if (rest_.resting() || member == settings_.node)
      return true;
    auto has = replica_->peer_match(member);
    return has && *has > 0 && *has + near >= now->last;
  };
  for (auto& x : members_) {
    const auto votes = x.voter || x.outgoing;
    (votes ? out.voters : out.learners).push_back(x.id);
    if (const auto all = has_all(x.id); all != votes)
      (votes ? out.behind : out.caught_up).push_back(x.id);
  }
  return out;
}

} // namespace tutti::actors
