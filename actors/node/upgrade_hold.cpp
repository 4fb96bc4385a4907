#include "actors/node/upgrade_hold.hpp"

#include "actors/api/version.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/data_folder.hpp"
#include "actors/node/node.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "runtime/base/log.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <thread>

// A *held* upgrade runs this release with the protocol and the data format of the previous one,
// which can therefore open the data again. The hold is an option of each node, because the previous
// release cannot store it. A member with the option announces only the previous protocol, and the
// cluster uses the lowest that any member announces. A single node leaves its file `format` alone.
//
// To *finalize* is to record the new protocol in the cluster settings. Each node that reads it ends
// its hold, and the protocol rises as in any upgrade. The record names a protocol, so an option
// that stays in the configuration holds the next upgrade again.
namespace tutti::actors {

namespace {

std::string nodes_text(const std::vector<std::uint64_t>& nodes) {
  return fmt::format("node{} {}", nodes.size() > 1 ? "s" : "", fmt::join(nodes, ", "));
}

/// The record has no field for this, because a leader of the previous release would drop it.
bool holds_upgrade(const cluster::node_record& member) {
  return member.version == program_version && member.protocol_max == cluster::previous_protocol;
}

/// The protocol that the data directory has had so far, or this release's if it has no data.
result<std::uint64_t> stored_protocol(const config::node_options& options, const cluster_seat* seat,
                                      bool is_new_directory) {
  if (seat && !(seat->founder && seat->members.empty()))
    return seat->protocol;
  const auto protocol = TUTTI_TRY(protocol_of_layout(options.data));
  // A founder keeps the initial layout, also if it has to start again before its cluster exists.
  constexpr std::uint64_t initial = 2;
  return is_new_directory || (seat && protocol == initial) ? cluster::spoken.max : protocol;
}

} // namespace

result<std::uint64_t> protocol_to_hold(const config::node_options& options,
                                       const cluster_seat* seat, bool is_new_directory) {
  if (!options.hold_upgrade)
    return std::uint64_t{0};
  const auto protocol = TUTTI_TRY(stored_protocol(options, seat, is_new_directory));
  if (protocol < cluster::previous_protocol)
    return error{ec::precondition_failed,
                 fmt::format("cannot hold the upgrade of {}: it has protocol {}, and hold-upgrade "
                             "needs {}, that of the previous release; the data is unchanged. "
                             "Upgrade to that release first, or remove the option",
                             options.data, protocol, cluster::previous_protocol)};
  if (protocol > cluster::previous_protocol) {
    log::info("upgrade-not-held", {{"why", "the data already has the format of this release"}});
    return std::uint64_t{0};
  }
  log::info("upgrade-held", {{"protocol", std::to_string(protocol)}});
  return protocol;
}

std::string describe_upgrade_hold(const node& owner) {
  if (owner.protocol() != cluster::previous_protocol)
    return {};
  constexpr auto effect = "so you can roll back, and new features that store data are off; "
                          "finalize it with 'tutti cluster finalize'";
  constexpr auto finality = "This cannot be cancelled, and rules out a rollback";
  const auto is_requested = owner.settings().state().finalized_protocol > owner.protocol();
  if (!owner.cluster() && is_requested)
    return fmt::format(
      "the upgrade will be finalized when the node can write its file 'format'. {}", finality);
  if (!owner.cluster())
    return fmt::format("the upgrade is held, {}", effect);
  std::vector<std::uint64_t> holders;
  std::vector<std::uint64_t> others;
  for (const auto& member : owner.cluster()->known_members().nodes)
    if (holds_upgrade(member))
      holders.push_back(member.node);
    else if (member.protocol_max > cluster::previous_protocol)
      others.push_back(member.node);
  if (holders.empty())
    return {};
  // A reachable member ends its hold within a second of the request.
  if (is_requested)
    return fmt::format("the upgrade will be finalized when {} {}. {}", nodes_text(holders),
                       holders.size() > 1 ? "return or are removed" : "returns or is removed",
                       finality);
  return fmt::format("the upgrade is held by {}{}, {}", nodes_text(holders),
                     others.empty() ? "" : " (not by " + nodes_text(others) + ")", effect);
}

status finalize_upgrade(node& owner) {
  constexpr std::chrono::seconds timeout{10};
  constexpr std::chrono::milliseconds poll_interval{50};
  const auto is_pending = [&] { return owner.protocol() < cluster::spoken.max; };
  if (!is_pending())
    return unit{};
  const auto members = TUTTI_TRY(owner.settings().read_membership());
  for (const auto& [number, member] : members.nodes)
    if (member.protocol_max < cluster::spoken.max && !holds_upgrade(member))
      return error{ec::precondition_failed,
                   fmt::format("cannot finalize the upgrade: node {} runs release {}; upgrade it "
                               "to {}, or remove it",
                               number, member.version, program_version)};
  TUTTI_TRY(owner.settings().change({.finalized_protocol = cluster::spoken.max}));
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (is_pending() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(poll_interval);
  return unit{};
}

std::uint64_t node::protocol() const {
  if (cluster_)
    return cluster_->protocol();
  const auto held = held_protocol_.load();
  return held != 0 ? held : cluster::spoken.max;
}

void node::end_upgrade_hold(std::uint64_t finalized_protocol) {
  if (held_protocol_ == 0 || finalized_protocol <= held_protocol_)
    return;
  if (cluster_) {
    held_protocol_ = 0;
    return cluster_->hold_protocol(0);
  }
  // The previous release must reject the directory before anything new is written.
  if (const auto ok = raise_layout_version(options_.data); !ok)
    return log::warning("upgrade-not-finalized", {{"why", ok.error().message}});
  held_protocol_ = 0;
  wake_censuses();
  log::info("protocol-raised", {{"protocol", std::to_string(protocol())}});
}

} // namespace tutti::actors
