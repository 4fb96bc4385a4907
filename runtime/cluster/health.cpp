#include "runtime/cluster/health.hpp"

#include "runtime/base/job_lease.hpp"
#include "runtime/base/units.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>

// Turns one poll of the cluster into *problems*, which are faults with their remedy, and *risks*,
// such as a zone whose loss would stop shards. A replica counts only if its node is reachable, can
// write, and has caught up. Counting the configured voters would call a cluster healthy that is one
// failure away from losing data.
//
// To report another fault of a member, add the fact to `observed_member`, and its entry to
// `add_member_problems`.
namespace tutti::cluster {

namespace {

/// Shorter gaps are reconnections.
constexpr std::int64_t unreachable_after_ms = 3000;
constexpr std::size_t executor_problems_max = 20;
constexpr std::size_t named_shards_max = 12;

std::size_t current_copies(const std::vector<node_view>& nodes, const shard_view& x) {
  return static_cast<std::size_t>(std::count_if(nodes.begin(), nodes.end(), [&](auto& n) {
    return n.reachable && !n.read_only && std::count(x.voters.begin(), x.voters.end(), n.node) > 0
           && std::count(x.behind.begin(), x.behind.end(), n.node) == 0;
  }));
}

/// Whether there are fewer replicas than configured. An even setting counts as one less, since 4
/// replicas tolerate no more failures than 3.
bool is_fewer_than_asked(std::size_t copies, const placement_rules& rules) {
  return copies + (1 - rules.replicas % 2) < rules.replicas;
}

std::string risk_of_copies(std::size_t copies) {
  if (copies == 1)
    return "only one replica: a disk failure loses data";
  if (copies == 2)
    return "only two replicas, and need both to serve: no node may fail";
  return "only " + std::to_string(copies) + " copies";
}

std::string advice_to_join(const placement_rules& rules) {
  return ". The setting 'replicas' is " + std::to_string(rules.replicas)
         + "; add nodes with 'tutti node join'";
}

void add_zone_warnings(const std::vector<node_view>& nodes, const std::vector<shard_view>& shards,
                       std::vector<std::string>& warnings) {
  std::map<std::string, std::set<node_no>> zones;
  for (const auto& node : nodes)
    if (!node.zone.empty())
      zones[node.zone].insert(node.node);
  if (zones.size() < 2)
    return;
  for (const auto& zone : zones) {
    const auto at_risk = std::ranges::count_if(shards, [&](const shard_view& shard) {
      const auto inside = std::ranges::count_if(shard.voters, [&](node_no voter) {
        return zone.second.contains(voter);
      });
      // With half of the voters or more in one zone, the others have no majority.
      return 2 * static_cast<std::size_t>(inside) >= shard.voters.size();
    });
    if (at_risk > 0)
      warnings.push_back(
        fmt::format("the loss of zone {} would stop {} of {} shards; a cluster "
                    "needs active nodes in three zones to tolerate the loss of one",
                    zone.first, at_risk, shards.size()));
  }
}

void assess_replicas(const observation& seen, health& out) {
  const std::vector<node_view> nodes(seen.members.begin(), seen.members.end());
  const auto& rules = seen.rules;
  const auto spare = [](std::size_t working, std::size_t all) {
    return working - std::min(working, all / 2 + 1);
  };
  out.replicas_wanted = wanted_voters(nodes, rules);
  out.copies_min = seen.shards.empty() ? 0 : nodes.size();
  // Jobs start, and lost ones are retried, only with a majority of all members.
  const auto reachable
    = static_cast<std::size_t>(std::ranges::count_if(nodes, &node_view::reachable));
  out.losses_tolerated = seen.leaderless.empty() ? spare(reachable, nodes.size()) : 0;
  auto kept_min = nodes.size();
  for (const auto& x : seen.shards) {
    const auto kept = kept_voters(nodes, rules, x.voters.size());
    const auto copies = current_copies(nodes, x);
    out.replicas_wanted = std::max(out.replicas_wanted, kept);
    out.copies_min = std::min(out.copies_min, copies);
    out.losses_tolerated = std::min(out.losses_tolerated, spare(copies, x.voters.size()));
    kept_min = std::min(kept_min, kept);
    if (copies < kept_voters(nodes, rules_for(x.shard, nodes, rules), x.voters.size()))
      out.incomplete.push_back(x.shard);
  }
  if (!seen.shards.empty() && !nodes.empty() && is_fewer_than_asked(kept_min, rules))
    out.risks.push_back("shards keep " + risk_of_copies(kept_min) + advice_to_join(rules));
  else if (out.copies_min == 1)
    out.risks.push_back("there are shards with " + risk_of_copies(1));
  add_zone_warnings(nodes, seen.shards, out.risks);
}

/// Leaves out a shard whose majority has links: it is in an election, or its leader is slow.
std::vector<outage> find_outages(const observation& seen) {
  std::map<std::pair<std::vector<node_no>, std::size_t>, std::vector<shard_no>> by_cause;
  for (const auto& [shard, voters] : seen.leaderless) {
    std::vector<node_no> down;
    for (const auto& member : seen.members)
      if (!member.is_linked && (voters.empty() || std::ranges::count(voters, member.node) > 0))
        down.push_back(member.node);
    const auto quorum = voters.size() / 2 + 1;
    if (voters.empty() && !down.empty())
      by_cause[{down, 0}].push_back(shard);
    else if (!voters.empty() && voters.size() - down.size() < quorum)
      by_cause[{down, quorum - (voters.size() - down.size())}].push_back(shard);
  }
  std::vector<outage> out;
  out.reserve(by_cause.size());
  for (const auto& [cause, shards] : by_cause)
    out.push_back({shards, cause.first, cause.second});
  return out;
}

std::vector<shard_no> find_clock_waits(const observation& seen) {
  std::vector<shard_no> out;
  for (const auto& x : seen.shards) {
    const auto leader = std::ranges::find(seen.members, x.leader, &observed_member::node);
    if (leader != seen.members.end()
        && duty_of(leader->clock.state, x.voters.size() > 1) == leader_duty::wait)
      out.push_back(x.shard);
  }
  return out;
}

std::string outage_cause(const outage& what) {
  return what.needed == 0 ? "no reachable replica" : "no quorum";
}

std::string outage_remedy(const outage& what) {
  const auto is_choice = what.needed != 0 && what.needed != what.nodes.size();
  return fmt::format("bring back {}{} {}", is_choice ? fmt::format("{} of ", what.needed) : "",
                     what.nodes.size() == 1 ? "node" : "nodes", fmt::join(what.nodes, ", "));
}

problem outage_problem(const outage& what) {
  const auto count = what.shards.size();
  const auto named = std::span{what.shards}.first(std::min(count, named_shards_max));
  const auto subject = fmt::format("{} {}{}", count == 1 ? "shard" : "shards",
                                   fmt::join(named, ", "), named.size() < count ? ", ..." : "");
  return {.kind = "quorum",
          .check = "quorum",
          .subject = subject,
          .message = (count == 1 ? subject + " has " : fmt::format("{} shards have ", count))
                     + outage_cause(what),
          .remedy = outage_remedy(what)};
}

bool is_unreachable(const observed_member& member) {
  return !member.is_linked && member.silent_ms >= unreachable_after_ms;
}

/// When the attempts on a lost host fail. Only `why` knows the backoff that follows for each step.
std::string attempts_fail_text(std::int64_t remaining_ms) {
  return fmt::format("attempts fail in {} s, and then their retry policies apply",
                     (remaining_ms + ms_per_s - 1) / ms_per_s);
}

/// A removal finishes only while every shard has a quorum, and cannot be undone.
std::string unreachable_remedy(const observed_member& member, bool has_outage) {
  if (has_outage)
    return "start it, or repair the network; a removal cannot restore a quorum";
  if (member.mode == node_mode::leaving)
    return "wait until its replicas have moved and the lease of its steps has expired";
  return fmt::format("start it, or repair the network. If it is permanently gone, run 'tutti node "
                     "remove {}' and join a new node",
                     member.node);
}

problem unreachable_problem(const observed_member& member, const observation& seen,
                            bool has_outage) {
  auto message = member.mode == node_mode::leaving
                   ? fmt::format("node {} is leaving the cluster, and is down", member.node)
                   : fmt::format("node {} is unreachable at {}", member.node, member.address);
  if (const auto lease_ms = job_lease::on_member(seen.lease_ms);
      member.agreed_silence_ms > 0 && member.agreed_silence_ms <= lease_ms)
    message += ", so its running " + attempts_fail_text(lease_ms - member.agreed_silence_ms);
  return {.kind = "member",
          .check = "unchecked",
          .subject = fmt::format("node {}", member.node),
          .message = std::move(message),
          .remedy = unreachable_remedy(member, has_outage),
          .age_ms = member.silent_ms};
}

void add_member_problems(const observed_member& member, const observation& seen, health& out) {
  const auto name = fmt::format("node {}", member.node);
  const auto in_brackets = [](const std::string& cause) {
    return cause.empty() ? cause : " (" + cause + ")";
  };
  if (is_unreachable(member))
    out.problems.push_back(unreachable_problem(member, seen, !out.outages.empty()));
  if (member.read_only)
    out.problems.push_back(
      {.kind = "member",
       .check = "disk",
       .subject = name,
       .message = name + " cannot write, so it takes no new work" + in_brackets(member.disk_error),
       .remedy = "free space on its disk, for example with a retention for finished runs, or "
                 "repair the disk and restart the node",
       .command = "tutti node"});
  else if (!member.low_disk_space.empty())
    out.problems.push_back(
      {.kind = "member",
       .check = "disk",
       .subject = name,
       .message = "the disk of " + name + " is filling up" + in_brackets(member.low_disk_space)
                  + ", and a full disk stops new work",
       .remedy = "add space, or set a retention for finished runs, such as 'tutti cluster set "
                 "run-retention=90d step-log-retention=30d --force'",
       .command = "tutti node"});
  if (member.lacks_blob_store)
    out.problems.push_back(
      {.kind = "blob_store",
       .check = "storage",
       .subject = name,
       .message = name + " cannot use the blob store" + in_brackets(member.blob_store_error),
       .remedy = "check --blob-store, its credentials and the network",
       .command = "tutti node"});
  if (auto warning = clock_warning(member.node, member.clock); !warning.empty())
    out.problems.push_back({.kind = "clock",
                            .check = "clock",
                            .subject = name,
                            .message = std::move(warning),
                            .remedy = clock_remedy(member.clock.state),
                            .command = "tutti admin doctor"});
}

problem link_problem(const broken_link& link) {
  const auto names = fmt::format("nodes {} and {}", link.first, link.second);
  return {.kind = "link",
          .check = "link",
          .subject = names,
          .message = names + " cannot reach each other, so a third node relays their traffic",
          .remedy = "repair the network or the firewall between them"};
}

problem executor_problem(const observed_executor& executor, std::int64_t lease_ms) {
  auto message = "the executor gets no steps: " + executor.fault;
  if (executor.lost_ms) {
    message = fmt::format("the executor at {} was lost without a drain; running steps: {}",
                          executor.address, executor.running);
    if (executor.running > 0 && *executor.lost_ms <= lease_ms)
      message += ", whose " + attempts_fail_text(lease_ms - *executor.lost_ms);
  }
  return {.kind = "executor",
          .check = "executor",
          .subject = executor.name,
          .message = std::move(message),
          .remedy = executor.lost_ms ? "start it, or repair the network. If it is permanently "
                                       "gone, this report ends an hour after the loss"
                                     : "repair its machine, or replace the executor",
          .command = "tutti executor list",
          .age_ms = executor.lost_ms.value_or(0)};
}

} // namespace

health assess_health(const observation& seen) {
  health out;
  assess_replicas(seen, out);
  out.waiting_for_clock = find_clock_waits(seen);
  out.outages = find_outages(seen);
  for (const auto& one : out.outages)
    out.problems.push_back(outage_problem(one));
  for (const auto& member : seen.members)
    add_member_problems(member, seen, out);
  for (const auto& link : seen.broken_links)
    out.problems.push_back(link_problem(link));
  const auto limit = out.problems.size() + executor_problems_max;
  if (seen.executors)
    for (const auto& executor : *seen.executors)
      if ((executor.lost_ms || !executor.fault.empty()) && out.problems.size() < limit)
        out.problems.push_back(executor_problem(executor, seen.lease_ms));
  return out;
}

std::string_view name_of(node_mode mode) {
  switch (mode) {
    case node_mode::active:
      return "active";
    case node_mode::cordoned:
      return "cordoned";
    case node_mode::draining:
      return "draining";
    case node_mode::leaving:
      return "leaving";
  }
  return "unknown";
}

std::string_view state_of(const observed_member& member) {
  if (member.mode == node_mode::leaving)
    return name_of(member.mode);
  if (!member.reachable)
    return "unreachable";
  if (member.read_only)
    return "read-only";
  return member.clock.state == clock_state::wrong ? "wrong-clock" : name_of(member.mode);
}

std::string state_of(shard_no shard, const health& cluster) {
  for (const auto& one : cluster.outages)
    if (std::ranges::count(one.shards, shard) > 0)
      return outage_cause(one) + ": " + outage_remedy(one);
  if (std::ranges::count(cluster.waiting_for_clock, shard) > 0)
    return "waiting for clock";
  return std::ranges::count(cluster.incomplete, shard) > 0 ? "under-replicated" : "available";
}

std::optional<lost_host> find_lost_member(const observation& seen, node_no node,
                                          std::int64_t job_lease_ms) {
  const auto member = std::ranges::find(seen.members, node, &observed_member::node);
  if (member == seen.members.end() || !is_unreachable(*member))
    return std::nullopt;
  lost_host out{fmt::format("node {}", node), job_lease::on_member(job_lease_ms)};
  if (member->agreed_silence_ms > 0)
    out.remaining_ms = std::max<std::int64_t>(0, out.lease_ms - member->agreed_silence_ms);
  return out;
}

std::optional<lost_host> find_lost_executor(const observation& seen, std::uint64_t id,
                                            const std::string& name, std::int64_t job_lease_ms) {
  if (!seen.executors || std::ranges::count(*seen.executors, id, &observed_executor::id) > 0)
    return std::nullopt;
  lost_host out{"executor [" + name + "]", std::max(job_lease_ms, seen.lease_ms)};
  for (const auto& executor : *seen.executors)
    if (executor.name == name && executor.lost_ms)
      out.remaining_ms = std::max<std::int64_t>(0, out.lease_ms - *executor.lost_ms);
  return out;
}

std::string removal_warning(const std::vector<node_view>& nodes, const placement_rules& rules) {
  const auto kept = kept_voters(nodes, rules, rules.replicas);
  if (!is_fewer_than_asked(kept, rules))
    return {};
  return "shards will keep " + risk_of_copies(kept) + advice_to_join(rules);
}

} // namespace tutti::cluster
