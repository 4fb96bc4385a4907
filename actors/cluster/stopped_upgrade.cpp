#include "actors/cluster/stopped_upgrade.hpp"

#include "actors/transport/peer/join.hpp"
#include "config/options/cluster_options.hpp"
#include "config/options/node_options.hpp"
#include "runtime/base/log.hpp"

#include <fmt/format.h>

#include <future>
#include <map>

// Handles an upgrade that skips releases, where the data directory has a protocol that this program
// no longer speaks. Such a cluster must be stopped as a whole. So the node first contacts the other
// members, and refuses to start if one still runs the old protocol. It then records the new
// protocol, which keeps the old release out of the directory.
namespace tutti::actors {

namespace {

constexpr std::chrono::seconds older_member_timeout{3};

} // namespace

status check_older_members_stopped(const cluster_seat& seat, const config::node_options& options) {
  if (seat.protocol >= cluster::spoken.min)
    return unit{};
  auto addresses = config::join_addresses_of(options);
  for (const auto& member : seat.members)
    if (member.node != seat.node)
      addresses.push_back(member.address);
  // Every release accepts this range, and responds with the protocol in use as its minimum.
  const link::hello own{.protocol_min = 1,
                        .protocol_max = cluster::spoken.max,
                        .cluster = seat.cluster,
                        .node = seat.node,
                        .version = {}};
  std::map<std::string, std::future<result<link::hello>>> responses;
  for (const auto& address : addresses)
    if (!responses.contains(address))
      responses[address] = std::async(std::launch::async, link::exchange_hello, address, own,
                                      identity_of(seat), older_member_timeout);
  for (auto& [address, response] : responses)
    if (const auto peer = response.get(); peer && peer->protocol_min < cluster::spoken.min)
      return error{
        ec::precondition_failed,
        fmt::format("node {} at {} is running with protocol {}, and this release needs {} or "
                    "newer; the data in {} is unchanged. Do a stopped upgrade: stop all members "
                    "before you start this release. Or start this node with its previous release, "
                    "and upgrade all members one release at a time",
                    peer->node, address, peer->protocol_min, cluster::spoken.min, options.data)};
  return unit{};
}

status raise_seat_protocol(cluster_seat& seat, const std::filesystem::path& data) {
  if (seat.protocol >= cluster::spoken.min)
    return unit{};
  seat.protocol = cluster::spoken.min;
  TUTTI_TRY(save_seat(data, seat));
  log::info("protocol-raised", {{"protocol", std::to_string(seat.protocol)}});
  return unit{};
}

} // namespace tutti::actors
