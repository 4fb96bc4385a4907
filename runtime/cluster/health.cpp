#include "runtime/cluster/health.hpp"

#include <algorithm>

namespace tutti::cluster {

namespace {

std::size_t current_copies(const std::vector<node_view>& nodes, const shard_view& x) {
  return static_cast<std::size_t>(std::count_if(nodes.begin(), nodes.end(), [&](auto& n) {
    return n.reachable && !n.read_only && std::count(x.voters.begin(), x.voters.end(), n.node) > 0
           && std::count(x.behind.begin(), x.behind.end(), n.node) == 0;
  }));
}

/// An even number in the rules counts as one less.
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

} // namespace

health assess_health(const std::vector<node_view>& nodes, const std::vector<shard_view>& shards,
                     const placement_rules& rules) {
  health out;
  out.replicas_wanted = wanted_voters(nodes, rules);
  out.copies_min = shards.empty() ? 0 : nodes.size();
  auto kept_min = nodes.size();
  for (auto& x : shards) {
    const auto kept = kept_voters(nodes, rules, x.voters.size());
    const auto copies = current_copies(nodes, x);
    out.replicas_wanted = std::max(out.replicas_wanted, kept);
    out.copies_min = std::min(out.copies_min, copies);
    kept_min = std::min(kept_min, kept);
    if (copies < kept)
      out.incomplete.push_back(x.shard);
  }
  if (!shards.empty() && !nodes.empty() && is_fewer_than_asked(kept_min, rules))
    out.warnings.push_back("shards keep " + risk_of_copies(kept_min) + advice_to_join(rules));
  else if (out.copies_min == 1)
    out.warnings.push_back("there are shards with " + risk_of_copies(1));
  for (auto& x : nodes)
    if (x.read_only)
      out.warnings.push_back("node " + std::to_string(x.node)
                             + " cannot write, so its replicas do not count: free space on its "
                               "disk, or repair the disk and restart the node");
  return out;
}

std::string removal_warning(const std::vector<node_view>& nodes, const placement_rules& rules) {
  const auto kept = kept_voters(nodes, rules, rules.replicas);
  if (!is_fewer_than_asked(kept, rules))
    return {};
  return "shards will keep " + risk_of_copies(kept) + advice_to_join(rules);
}

} // namespace tutti::cluster
