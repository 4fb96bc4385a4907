#include "actors/cluster/applied_watch.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/cluster/cluster_poll.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "runtime/base/units.hpp"
#include "runtime/engine/entities/membership/state.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <set>

/// What is to be seen of a cluster: members, leaders, copies.
namespace tutti::actors {

namespace {

struct node_tally {
  surveyed_node survey;
  std::uint64_t leads = 0;
  std::uint64_t replicas = 0;
  std::uint64_t learners = 0;
};

std::map<cluster::node_no, node_tally> tally_nodes(const std::vector<surveyed_node>& seen,
                                                   const std::vector<cluster::shard_view>& shards) {
  std::map<cluster::node_no, node_tally> out;
  for (const auto& x : seen)
    out[x.node] = {.survey = x};
  for (const auto& x : shards) {
    ++out[x.leader].leads;
    for (const auto voter : x.voters)
      ++out[voter].replicas;
    for (const auto learner : x.learners)
      ++out[learner].learners;
  }
  return out;
}

boost::json::object member_json(const cluster::node_record& x, const node_tally& tally,
                                const cluster::observed_member& observed) {
  boost::json::object out{
    {"node", x.node},
    {"mode", cluster::name_of(x.mode)},
    {"state", cluster::state_of(observed)},
    {"up", observed.reachable},
    {"read_only", tally.survey.read_only},
    {"address", x.address},
    {"http", x.http},
    {"labels", boost::json::array(x.labels.begin(), x.labels.end())},
    {"version", x.version},
    {"joined_ms", x.joined_ms},
    {"leads", tally.leads},
    {"replicas", tally.replicas},
    {"learners", tally.learners},
    {"jobs", tally.survey.jobs},
    {"job_slots", tally.survey.job_slots},
  };
  out["group"] = x.group;
  if (const auto zone = cluster::zone_of(x); !zone.empty())
    out["zone"] = zone;
  if (const auto& gauges = tally.survey.gauges; gauges != node_gauges{}) {
    out["uptime_ms"] = gauges.uptime_ms;
    out["processor_ms"] = gauges.processor_ms;
    out["resident_bytes"] = gauges.resident_bytes;
    out["memory_limit_bytes"] = gauges.memory_limit_bytes;
    out["free_disk_bytes"] = gauges.free_disk_bytes;
  }
  if (const auto& clock = tally.survey.clock; clock.state != cluster::clock_state::unknown)
    out["clock"] = {{"state", name_of(clock.state)},
                    {"offset_ms", clock.offset_ms},
                    {"retention_hold_ms", clock.hold_ms}};
  if (tally.survey.certificate_until_s > 0)
    out["certificate_until_ms"] = tally.survey.certificate_until_s * ms_per_s;
  return out;
}

std::string link_error(const std::vector<link::peer_state>& peers, cluster::node_no to) {
  const auto peer = std::find_if(peers.begin(), peers.end(), [&](auto& x) { return x.node == to; });
  if (peer == peers.end())
    return "not connected yet";
  return peer->up ? "connected, but did not respond in time" : peer->last_error;
}

bool is_moving_shard(const cluster::shard_view& x) {
  return x.changing || !x.learners.empty();
}

/// The leader of each shard in turn; null if it has none.
boost::json::array shard_leaders(const std::vector<cluster::shard_view>& shards,
                                 engine::shard_no total) {
  boost::json::array out(total);
  for (const auto& x : shards)
    if (x.shard < total)
      out[x.shard] = x.leader;
  return out;
}

using voter_map = std::map<engine::shard_no, std::vector<cluster::node_no>>;

/// The shards without a leader, with the voters that their newest reachable replica knows of.
voter_map leaderless_shards(const std::vector<surveyed_node>& seen,
                            const std::vector<cluster::shard_view>& shards,
                            engine::shard_no total) {
  voter_map out;
  for (engine::shard_no shard = 0; shard < total; ++shard)
    out.try_emplace(shard);
  for (const auto& x : shards)
    out.erase(x.shard);
  std::map<engine::shard_no, std::uint64_t> newest;
  for (const auto& node : seen)
    for (const auto& replica : node.replicas)
      if (out.contains(replica.shard) && replica.applied > newest[replica.shard]) {
        newest[replica.shard] = replica.applied;
        out[replica.shard] = replica.members;
      }
  return out;
}

template <class T>
boost::json::array json_list(const std::vector<T>& values) {
  return boost::json::array(values.begin(), values.end());
}

boost::json::object outage_json(const cluster::outage& outage) {
  boost::json::object out{{"shards", json_list(outage.shards)}, {"nodes", json_list(outage.nodes)}};
  if (outage.needed != 0)
    out["needed"] = outage.needed;
  return out;
}

boost::json::array problems_json(const cluster::health& health) {
  boost::json::array out;
  for (const auto& one : health.problems)
    out.push_back(
      boost::json::object{{"kind", one.kind}, {"subject", one.subject}, {"message", one.text()}});
  return out;
}

boost::json::array warnings_json(const cluster::health& health) {
  boost::json::array out;
  for (const auto& one : health.problems)
    out.emplace_back(one.text());
  out.insert(out.end(), health.risks.begin(), health.risks.end());
  return out;
}

} // namespace

bool cluster_part::reaches_leaders(std::uint64_t serving) const {
  const auto peers = links_->peers();
  auto is_up = [&](cluster::node_no node) {
    return std::any_of(peers.begin(), peers.end(), [&](auto& x) { return x.node == node && x.up; });
  };
  std::uint64_t own = 0;
  for (auto& x : links_->leaders().all())
    if (x.node == links_->self())
      ++own;
    else if (!is_up(x.node))
      return false;
  // It may have lost the lead, and not know who has it.
  return own <= serving;
}

bool cluster_part::is_connected(std::uint64_t serving) const {
  const auto peers = links_->peers();
  std::set<cluster::node_no> up;
  for (const auto& peer : peers)
    if (peer.up)
      up.insert(peer.node);
  const auto is_reachable = [&](const leader_table::lead& lead) { return up.contains(lead.node); };
  return 2 * (up.size() + 1) >= peers.size() + 1
         && (serving > 0 || std::ranges::any_of(links_->leaders().all(), is_reachable));
}

bool cluster_part::has_more_members_than_replicas() const {
  const std::lock_guard guard{lock_};
  const auto replicas = members_.whole.replicas;
  return members_.nodes.size() > (replicas == 0 ? cluster::placement_rules{}.replicas : replicas);
}

std::map<engine::shard_no, std::uint64_t> cluster_part::applied_at_leaders() {
  return applied_->current();
}

/// After a restart, only the leader of shard 0 tells a node the members. Until there is one, they
/// come from the local replica of that shard, or else from the addresses in the data directory.
engine::cluster_changed cluster_part::last_known_members() const {
  auto out = known_members();
  if (!out.nodes.empty())
    return out;
  const auto local = engine::load_cluster(shard_rows{{rows_, &rows_->store()}, 0});
  const auto stored = local ? local->members : cluster::membership{};
  out.whole = stored.cluster.value_or(cluster::cluster_record{});
  out.whole.authority_key.clear();
  const std::lock_guard guard{lock_};
  for (const auto& member : seat_.members) {
    const auto found = stored.nodes.find(member.node);
    auto& record = out.nodes.emplace_back(found != stored.nodes.end() ? found->second
                                                                      : cluster::node_record{});
    record.node = member.node;
    record.address = member.address;
  }
  return out;
}

cluster_poll cluster_part::observe(std::vector<surveyed_node> seen) const {
  cluster_poll out{last_known_members(), std::move(seen)};
  auto& facts = out.facts;
  facts.shards = newest_views(out.responses);
  facts.leaderless = leaderless_shards(out.responses, facts.shards, shards_);
  facts.broken_links = broken_links_of(out.responses);
  facts.rules = cluster::rules_of(out.membership.whole, own_rules());
  facts.lease_ms = options_.executor_lease_ms;
  const auto peers = links_->peers();
  for (const auto& view : cluster::views_of(out.membership.nodes)) {
    auto& member = facts.members.emplace_back(cluster::observed_member{view});
    if (const auto peer = std::ranges::find(peers, view.node, &link::peer_state::node);
        peer != peers.end()) {
      member.address = peer->address;
      member.is_linked = peer->up;
      member.silent_ms = peer->silent_ms;
      member.agreed_silence_ms = peer->up ? 0 : links_->agreed_silence_ms(view.node);
    }
    const auto response = std::ranges::find(out.responses, view.node, &surveyed_node::node);
    const auto has_responded = response != out.responses.end();
    member.reachable = has_responded || view.node == links_->self();
    member.read_only = has_responded && response->read_only;
    member.lacks_blob_store = has_responded && response->gauges.lacks_blob_store;
    if (has_responded)
      member.low_disk_space = response->gauges.low_disk_space;
    member.clock = has_responded ? response->clock : cluster::clock_status{};
  }
  return out;
}

void cluster_part::poll(std::function<void(cluster_poll)> done) {
  constexpr std::chrono::milliseconds timeout{1'000};
  links_->survey(timeout, [this, done = std::move(done)](std::vector<surveyed_node> seen) {
    done(observe(std::move(seen)));
  });
}

void cluster_part::describe(std::function<void(boost::json::object)> done) {
  poll([this, done = std::move(done)](const cluster_poll& found) { done(described(found)); });
}

boost::json::object cluster_part::described(const cluster_poll& poll) const {
  const auto& [members, seen, facts] = poll;
  const auto& shards = facts.shards;
  const auto& rules = facts.rules;
  const auto health = cluster::assess_health(facts);
  auto tallies = tally_nodes(seen, shards);
  const auto peers = links_->peers();
  boost::json::array without_leader;
  for (const auto& [shard, voters] : facts.leaderless) {
    without_leader.push_back(shard);
    for (const auto voter : voters)
      ++tallies[voter].replicas;
  }
  boost::json::array nodes;
  for (std::size_t i = 0; i < members.nodes.size(); ++i) {
    const auto& x = members.nodes[i];
    auto observed = facts.members[i];
    observed.mode = x.mode; // The placement counts a newcomer as cordoned.
    auto one = member_json(x, tallies[x.node], observed);
    if (!observed.reachable)
      one["why"] = link_error(peers, x.node);
    nodes.push_back(std::move(one));
  }
  boost::json::array unavailable;
  for (const auto& outage : health.outages)
    unavailable.push_back(outage_json(outage));
  boost::json::array broken_links;
  for (const auto& broken : facts.broken_links)
    broken_links.push_back(boost::json::array{broken.first, broken.second});
  return {
    {"name", seat_.cluster},
    {"node", links_->self()},
    {"protocol", members.whole.protocol},
    {"replicas_wanted", health.replicas_wanted},
    {"settings", {{"replicas", rules.replicas}, {"dead_after_ms", rules.dead_after_ms}}},
    {"losses_tolerated", health.losses_tolerated},
    {"encrypted", link_identity().has_value()},
    {"shards",
     {{"total", shards_},
      {"serving", shards.size() - health.waiting_for_clock.size()},
      {"whole", shards.size() - health.incomplete.size()},
      {"copies_min", health.copies_min},
      {"moving", std::count_if(shards.begin(), shards.end(), is_moving_shard)},
      {"leaders", shard_leaders(shards, shards_)},
      {"without_leader", std::move(without_leader)},
      {"waiting_for_clock", json_list(health.waiting_for_clock)},
      {"unavailable", std::move(unavailable)},
      {"incomplete", boost::json::array(health.incomplete.begin(), health.incomplete.end())}}},
    {"nodes", std::move(nodes)},
    {"broken_links", std::move(broken_links)},
    {"problems", problems_json(health)},
    {"warnings", warnings_json(health)},
  };
}

} // namespace tutti::actors
