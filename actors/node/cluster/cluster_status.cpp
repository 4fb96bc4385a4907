#include "actors/cluster/applied_watch.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "runtime/base/units.hpp"
#include "runtime/cluster/health.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <future>
#include <map>
#include <set>

/// What is to be seen of a cluster: members, leaders, copies.
namespace tutti::actors {

namespace {

const char* text_of(cluster::node_mode x) {
  switch (x) {
    case cluster::node_mode::active:
      return "active";
    case cluster::node_mode::cordoned:
      return "cordoned";
    case cluster::node_mode::draining:
      return "draining";
    case cluster::node_mode::leaving:
      return "leaving";
  }
  return "unknown";
}

struct node_tally {
  bool answered = false;
  surveyed_node survey;
  std::uint64_t leads = 0;
  std::uint64_t replicas = 0;
  std::uint64_t learners = 0;
};

std::map<cluster::node_no, node_tally> tally_nodes(const std::vector<surveyed_node>& seen,
                                                   const std::vector<cluster::shard_view>& shards) {
  std::map<cluster::node_no, node_tally> out;
  for (const auto& x : seen)
    out[x.node] = {.answered = true, .survey = x};
  for (const auto& x : shards) {
    ++out[x.leader].leads;
    for (const auto voter : x.voters)
      ++out[voter].replicas;
    for (const auto learner : x.learners)
      ++out[learner].learners;
  }
  return out;
}

boost::json::object member_json(const cluster::node_record& x, const node_tally& tally, bool up) {
  boost::json::object out{
    {"node", x.node},
    {"mode", text_of(x.mode)},
    {"up", up},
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
  if (tally.survey.certificate_until_s > 0)
    out["certificate_until_ms"] = tally.survey.certificate_until_s * ms_per_s;
  return out;
}

std::string link_error(const std::vector<link::peer_state>& peers, cluster::node_no to) {
  const auto peer = std::find_if(peers.begin(), peers.end(), [&](auto& x) { return x.node == to; });
  return peer != peers.end() ? peer->last_error : "not connected yet";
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

std::vector<surveyed_node> cluster_part::survey_and_wait(std::chrono::milliseconds timeout) {
  const auto promise = std::make_shared<std::promise<std::vector<surveyed_node>>>();
  auto future = promise->get_future();
  links_->survey(timeout,
                 [promise](std::vector<surveyed_node> seen) { promise->set_value(std::move(seen)); });
  if (future.wait_for(2 * timeout) != std::future_status::ready)
    return {};
  try {
    return future.get();
  } catch (const std::future_error&) { // The links were closed.
    return {};
  }
}

void cluster_part::describe(std::function<void(boost::json::object)> done) {
  constexpr auto patience = std::chrono::milliseconds{1'000};
  links_->survey(patience, [this, done = std::move(done)](const std::vector<surveyed_node>& seen) {
    done(described(seen));
  });
}

boost::json::object cluster_part::described(const std::vector<surveyed_node>& seen) const {
  engine::cluster_changed members;
  {
    const std::lock_guard guard{lock_};
    members = members_;
  }
  const auto shards = newest_views(seen);
  auto tallies = tally_nodes(seen, shards);
  const auto peers = links_->peers();
  const auto leaderless = leaderless_shards(seen, shards, shards_);
  boost::json::array without_leader;
  for (const auto& [shard, voters] : leaderless) {
    without_leader.push_back(shard);
    for (const auto voter : voters)
      ++tallies[voter].replicas;
  }
  auto views = cluster::views_of(members.nodes);
  for (auto& view : views) {
    view.reachable = tallies[view.node].answered;
    view.read_only = tallies[view.node].survey.read_only;
  }
  boost::json::array nodes;
  for (const auto& x : members.nodes) {
    const auto& tally = tallies[x.node];
    const auto up = tally.answered || x.node == links_->self();
    auto one = member_json(x, tally, up);
    if (!up)
      one["why"] = link_error(peers, x.node);
    nodes.push_back(std::move(one));
  }
  const auto rules = cluster::rules_of(members.whole, own_rules());
  auto health = cluster::assess_health(views, shards, rules);
  boost::json::array unavailable;
  for (const auto& outage : cluster::find_outages(views, leaderless)) {
    unavailable.push_back(outage_json(outage));
    health.warnings.push_back(cluster::outage_warning(outage));
  }
  boost::json::array broken_links;
  for (const auto& broken : broken_links_of(seen)) {
    broken_links.push_back(boost::json::array{broken.first, broken.second});
    health.warnings.push_back(cluster::broken_link_warning(broken));
  }
  return {
    {"name", seat_.cluster},
    {"node", links_->self()},
    {"protocol", members.whole.protocol},
    {"replicas_wanted", health.replicas_wanted},
    {"settings", {{"replicas", rules.replicas}, {"dead_after_ms", rules.dead_after_ms}}},
    {"encrypted", link_identity().has_value()},
    {"shards",
     {{"total", shards_},
      {"serving", shards.size()},
      {"whole", shards.size() - health.incomplete.size()},
      {"copies_min", health.copies_min},
      {"moving", std::count_if(shards.begin(), shards.end(), is_moving_shard)},
      {"leaders", shard_leaders(shards, shards_)},
      {"without_leader", std::move(without_leader)},
      {"unavailable", std::move(unavailable)},
      {"incomplete", boost::json::array(health.incomplete.begin(), health.incomplete.end())}}},
    {"nodes", std::move(nodes)},
    {"broken_links", std::move(broken_links)},
    {"warnings", boost::json::array(health.warnings.begin(), health.warnings.end())},
  };
}

} // namespace tutti::actors
