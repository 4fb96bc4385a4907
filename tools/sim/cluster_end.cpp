#include "storage/raft/membership.hpp"
#include "tools/sim/checks.hpp"
#include "tools/sim/cluster_world.hpp"

/// A whole run: until everything rests, and what must hold then.
namespace tutti::sim {

namespace {

constexpr std::uint64_t cluster_events_max = 6'000'000;
constexpr time_ms span_max = 24 * 3600 * 1000;
constexpr time_ms begin_time = 1'800'000'000'000;

} // namespace

bool cluster_world::calm() {
  if (!clients_ || !any_up() || !asks_.empty() || !clients_->content() || !unharmed_but(0)
      || joins_wanted_ > 0 || joining_ || !workers_.calm())
    return false;
  for (auto& [number, n] : nodes_) {
    if (!n->gone && !n->now)
      return false;
    if (!n->jobs->running().empty())
      return false;
  }
  // Seldom, since it reads the lists of what is under way.
  return ++looks_ % 256 == 0 && rows_at_rest(rows_, options_.shards) && features_.is_done();
}

/// Nothing was written for so long that nothing will be, whatever is left to do.
bool cluster_world::stands_still() {
  constexpr time_ms patience = 2 * 3600 * 1000;
  if (++stillness_looks_ % 1024 != 0)
    return false;
  storage::log_index written = 0;
  for (shard_no shard = 0; shard < options_.shards; ++shard)
    if (auto at = rows_.position(shard))
      written += at->applied;
  if (written != written_) {
    written_ = written;
    written_at_ = now_;
  }
  return now_ - written_at_ > patience;
}

std::string cluster_world::pending_text() {
  auto links_of = [](sim_node& n) {
    std::string out = " hears";
    if (n.part)
      for (auto& peer : n.part->links().peers())
        out += (peer.up ? " " : " not ") + std::to_string(peer.node);
    return out;
  };
  std::string nodes;
  for (auto& [number, n] : nodes_)
    nodes += " " + std::to_string(number)
             + (n->gone  ? " gone"
                : n->now ? " up"
                         : " down")
             + (n->paused ? " paused" : "") + links_of(*n) + " "
             + std::to_string(n->jobs->running().size()) + " jobs;";
  return "left:" + rows_left(rows_, options_.shards) + "; nodes:" + nodes + " "
         + std::to_string(found_.events) + " events, " + std::to_string((now_ - begin_time) / 1000)
         + " s, " + std::to_string(clients_ ? clients_->unacknowledged() : 0)
         + " starts not acknowledged, " + std::to_string(asks_.size()) + " questions open, "
         + std::to_string(unhealed_) + " faults not over, " + std::to_string(joins_wanted_)
         + " nodes to join" + (workers_.calm() ? "" : ", workers are busy")
         + features_.pending_text();
}

/// With five members, each has one of the five replicas of shard 0, so none can take over that of a
/// lost node. The shard keeps it, as the node may return, and the other four still tolerate one
/// failure. It goes when an operator removes the node, which `finish` checks.
bool cluster_world::awaits_removal(shard_no shard, node_no node, std::size_t voters) {
  constexpr std::size_t system_replicas = 5;
  return shard == 0 && node == lost_node_ && voters == system_replicas
         && cluster_members().nodes.size() == system_replicas;
}

/// Empty if all replicas of all shards have the same rows.
std::string cluster_world::compare() {
  const auto in_cluster = cluster_members();
  for (shard_no shard = 0; shard < options_.shards; ++shard) {
    auto* best = newest(shard);
    auto at = best ? best->position(shard) : error{ec::unavailable, "no node is up"};
    if (!at)
      return at.error().message;
    auto members = raft::members_of(at->conf_state);
    if (!members)
      return members.error().message;
    const auto voters = static_cast<std::size_t>(
      std::count_if(members->begin(), members->end(), [](auto& x) { return x.voter; }));
    for (auto& member : *members) {
      auto found = nodes_.find(member.id);
      if (awaits_removal(shard, member.id, voters)) {
        found_.cases["cluster: shard 0 keeps a lost replica"] = 1;
        continue;
      }
      if (found == nodes_.end() || !found->second->now)
        return "shard " + std::to_string(shard) + " has a replica on node "
               + std::to_string(member.id) + ", which is not there";
      auto& store = found->second->now->store();
      auto there = store.position(shard);
      if (!there || there->applied != at->applied)
        return "node " + std::to_string(member.id) + " is behind in shard " + std::to_string(shard);
      std::string mine;
      std::string theirs;
      auto collect = [](std::string& out) {
        return [&out](std::string_view key, std::string_view value) {
          out.append(key).append("\0", 1).append(value).append("\0", 1);
          return true;
        };
      };
      if (!best->scan(shard, {}, {}, collect(mine)) || !store.scan(shard, {}, {}, collect(theirs))
          || mine != theirs)
        return "node " + std::to_string(member.id) + " has other rows in shard "
               + std::to_string(shard) + " after the same entries";
    }
    for (auto& [number, n] : nodes_) {
      auto is_member = std::any_of(members->begin(), members->end(),
                                   [no = number](auto& x) { return x.id == no; });
      // Who has left the cluster is to be switched off.
      if (is_member || !n->now || !in_cluster.nodes.contains(number))
        continue;
      auto left = n->now->store().position(shard);
      if (!left || left->applied != 0)
        return "node " + std::to_string(number) + " keeps rows of shard " + std::to_string(shard)
               + ", of which it has no copy any more";
    }
  }
  return {};
}

/// All replicas get the same rows, soon.
bool cluster_world::converge() {
  constexpr time_ms patience = 120'000;
  const auto until = now_ + patience;
  std::string why;
  while (now_ < until && found_.events < cluster_events_max) {
    for (auto i = 0; i < 500; ++i)
      act();
    why = compare();
    if (why.empty())
      return true;
  }
  say("the replicas do not become equal: " + why);
  return false;
}

void cluster_world::finish() {
  ending_ = true;
  if (!found_.violations.empty() || !converge())
    return;
  if (lost_node_ != 0) {
    remove_ghost(std::exchange(lost_node_, 0));
    if (!converge())
      return;
  }
  check_always(rows_, options_.shards, found_.violations);
  check_rows(rows_, options_.shards, found_.violations);
  check_protocols();
  if (clients_) {
    found_.runs = clients_->check();
    features_.finish();
    workers_.laws().check_rows(rows_, options_.shards, clients_->deleted_any());
  }
  for (auto& [number, n] : nodes_) {
    if (!n->now)
      continue;
    const auto failures = has_clock_jumped_ ? n->now->failures_with_wrong_clock()
                                            : n->now->failures();
    if (failures != 0)
      say("node " + std::to_string(number) + " could not handle " + std::to_string(failures)
          + " messages");
  }
}

void cluster_world::run_clients() {
  // Sometimes work begins before the others are there.
  const auto alone = dice(3) == 0;
  auto rested = false;
  // Without inbox rows a cluster may stay busy for ever. A sound seed needs about 50,000 events.
  const auto budget = options_.sabotage.forget_inbox ? cluster_events_max / 10 : cluster_events_max;
  while (found_.violations.empty() && found_.events < budget && now_ < begin_time + span_max
         && !stands_still()
         && !(rested = calm() && !clients_->restart_some() && !clients_->delete_some())) {
    if (!clients_ && (alone || nodes_.size() >= static_cast<std::size_t>(options_.nodes))
        && dice(200) == 0)
      clients_.emplace(client_options{options_.shards, options_.workflows, options_.starts, false},
                       *this, random_, found_.violations);
    act();
  }
  if (found_.violations.empty() && !rested)
    say("did not come to rest: " + pending_text());
}

verdict cluster_world::run() {
  now_ = written_at_ = begin_time;
  settings_.shards = options_.shards;
  settings_.dead_after_ms = dice(2) == 0 ? 20'000 : 600'000;
  settings_.insecure = true;
  faults_left_ = static_cast<int>(dice(static_cast<std::uint64_t>(options_.faults_max) + 1));
  removals_left_ = 1;
  joins_wanted_ = options_.nodes - 1 + (dice(3) == 0 ? 1 : 0);
  // Without dice, so that the other seeds do what they always did.
  // A third of the seeds start with the previous release.
  next_speaks_ = options_.seed % 3 == 0 ? cluster::spoken.min : cluster::spoken.max;
  net_.watch = [this](node_no to, link::frame_kind kind, std::string_view payload) {
    check_words(to, kind, payload);
    check_size(kind, payload);
  };
  if (options_.skips_relay)
    net_.lose_kind(kind_of(actors::shard_word::relayed));
  if (options_.faults != fault_mix::all) {
    faults_left_ = 3 * options_.faults_max;
    next_speaks_ = cluster::spoken.max;
  }
  if (options_.lose_node) {
    settings_.dead_after_ms = 20'000;
    ++unhealed_;
    later(0, 0, 10'000 + static_cast<time_ms>(dice(60'000)), [this] { lose_one(); });
  }
  actors::cluster_seat founder;
  founder.cluster = "sim";
  founder.node = 1;
  founder.protocol = cluster::spoken.min;
  founder.address = "127.0.0.1:" + std::to_string(++last_port_);
  founder.shards = options_.shards;
  founder.founder = true;
  make_node(std::move(founder));
  if (options_.faults != fault_mix::all)
    settle_down();
  if (options_.faults == fault_mix::clocks)
    run_clock_faults();
  else
    run_clients();
  finish();
  found_.worker_jobs = workers_.laws().hand_outs();
  dying_ = true;
  for (auto& [number, n] : nodes_)
    if (n->now) {
      n->jobs->daemon_ends();
      n->part->stop();
      n->now.reset();
      n->part.reset();
    }
  return std::move(found_);
}

} // namespace tutti::sim
