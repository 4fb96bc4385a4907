#include "actors/node/cluster/ca_rotation.hpp"

#include "actors/api/services/client_authority.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/units.hpp"
#include "runtime/cluster/rotation.hpp"

#include <algorithm>
#include <future>

// Replaces the cluster's two certificate authorities, that of members and that of clients, in one
// operation. They are stored separately, so the operation cannot be atomic. It names a target
// generation instead, and repeating it completes whichever half is missing. The rotation is
// reported as settled once every reachable member has switched and the client side has too.
namespace tutti::actors {

namespace {

/// A single node has no members.
result<engine::cluster_changed> call_membership(node& owner, cluster::membership_command command) {
  if (!owner.cluster())
    return engine::cluster_changed{};
  auto promise = std::make_shared<std::promise<result<engine::answer>>>();
  auto future = promise->get_future();
  owner.ask(engine::cluster_entity(),
            engine::make_message(engine::cluster_order{std::move(command)}),
            [promise = std::move(promise)](result<engine::answer> response) {
              promise->set_value(std::move(response));
            });
  try {
    const auto response = TUTTI_TRY(future.get());
    return std::get<engine::cluster_changed>(response);
  } catch (const std::future_error&) {
    return error{ec::unavailable, "this node is shutting down"};
  }
}

status rotate_member_authority(node& owner, const cluster::cluster_record& current,
                               std::uint64_t generation) {
  constexpr std::int64_t day = 86'400;
  const auto now_s = wall_ms() / ms_per_s;
  const auto next
    = TUTTI_TRY(link::make_successor({current.authority_certificate, current.authority_key},
                                     {now_s - day, now_s + authority_certificate_days * day}));
  const cluster::rotate_authority command{.generation = generation,
                                          .certificate = next.authority.certificate,
                                          .key = next.authority.key,
                                          .replaced
                                          = {.generation = current.authorities.generation,
                                             .certificate = current.authority_certificate,
                                             .cross_certificate = next.cross_certificate}};
  TUTTI_TRY(call_membership(owner, command));
  return unit{};
}

bool reaches_member(node& owner, cluster::node_no member) {
  const auto is_link = [&](const link::peer_state& peer) { return peer.node == member && peer.up; };
  return member == owner.id() || std::ranges::any_of(owner.cluster()->links().peers(), is_link);
}

} // namespace

result<http::authority_response> describe_authorities(node& owner) {
  const auto members = TUTTI_TRY(call_membership(owner, cluster::show_members{}));
  const auto clients
    = TUTTI_TRY(find_client_authority(*owner.records())).value_or(client_authority{});
  const auto& history = clients.history;
  http::authority_response state{
    .generation = std::max(members.whole.authorities.generation, history.generation),
    .rotate_time = std::max(members.whole.authorities.rotate_ms, history.rotate_ms),
    .overlap_end_time = history.former.empty() ? 0 : history.former.front().accepted_until_ms,
    .pending_nodes = cluster::members_with_former_authority(members.whole, members.nodes)};
  state.is_settled = history.generation == state.generation && clients.is_settled(wall_ms())
                     && std::ranges::none_of(state.pending_nodes,
                                             std::bind_front(reaches_member, std::ref(owner)));
  return state;
}

status rotate_authorities(node& owner, std::uint64_t generation, std::int64_t overlap_ms) {
  const auto members = TUTTI_TRY(call_membership(owner, cluster::show_members{}));
  // The members' CA comes first, because its rules may reject the rotation.
  if (!members.whole.authority_key.empty())
    TUTTI_TRY(rotate_member_authority(owner, members.whole, generation));
  TUTTI_TRY(rotate_client_authority(*owner.records(), generation, overlap_ms, wall_ms()));
  log::info("ca-rotated", {{"generation", std::to_string(generation)}});
  return unit{};
}

} // namespace tutti::actors
