#include "actors/shard/entity/shard_rows.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/entities/membership/state.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rules/protocol/message_protocol.hpp"
#include "runtime/model/stored.hpp"
#include "tools/sim/cluster_world.hpp"

#include <algorithm>
#include <memory>

/// Nodes of an earlier release, and how they are upgraded one by one. Whatever the newer ones write
/// and say, an old one must never meet what it does not know.
namespace tutti::sim {

void cluster_world::upgrade_later(sim_node& n) {
  ++unhealed_;
  later(0, 0, 5'000 + static_cast<time_ms>(dice(120'000)), [this, &n] { upgrade(n); });
}

/// The program is another one from the next start on, which may be long ahead.
void cluster_world::upgrade(sim_node& n) {
  --unhealed_;
  check_stored_words(n);
  n.speaks = cluster::spoken.max;
  log::debug("sim-upgrade", {{"node", std::to_string(n.number)}});
  if (n.now && !n.gone)
    crash(n, false);
}

/// An old node may lead any of its shards next, and has to handle what waits there.
void cluster_world::check_stored_words(const sim_node& n) {
  if (!n.now || n.speaks == cluster::spoken.max)
    return;
  auto check = [&](std::string_view, std::string_view value) {
    auto x = engine::decode_envelope(value);
    if (x && engine::protocol_of(*x->what) > n.speaks)
      say("node " + std::to_string(n.number) + " of an earlier release has a stored "
          + std::string{name_of(*x->what)} + " that it does not know");
    return true;
  };
  for (shard_no shard = 0; shard < options_.shards; ++shard)
    for (auto table : {'M', 'O'}) {
      auto [from, to] = engine::rows::table(table);
      if (auto ok = n.now->store().scan(shard, from, to, check); !ok)
        say(ok.error().message);
    }
}

void cluster_world::check_words(node_no to, link::frame_kind kind, std::string_view payload) {
  auto& n = *nodes_.at(to);
  if (n.speaks == cluster::spoken.max)
    return;
  auto check = [&](const engine::envelope& x) {
    if (x.what && engine::protocol_of(*x.what) > n.speaks)
      say("node " + std::to_string(to) + " of an earlier release was sent a "
          + std::string{name_of(*x.what)} + " that it does not know");
  };
  if (kind == kind_of(actors::shard_word::request) || kind == kind_of(actors::shard_word::news)) {
    if (auto x = model::decode<actors::request_carried>(payload))
      check(x->what);
  } else if (kind == kind_of(actors::shard_word::letters)) {
    if (auto x = model::decode<actors::letters_carried>(payload))
      for (auto& one : x->items)
        check(one.letter);
  }
}

/// Empty if the rows cannot be read.
cluster::membership cluster_world::cluster_members() {
  const actors::shard_rows rows{std::shared_ptr<const storage::read_view>{&rows_, [](auto*) {}}, 0};
  auto known = engine::load_cluster(rows);
  return known ? std::move(known->members) : cluster::membership{};
}

/// The cluster uses the newest protocol that all members speak, and each of them knows.
void cluster_world::check_protocols() {
  const auto known = cluster_members();
  if (!known.cluster) {
    say("the members cannot be read");
    return;
  }
  auto most = cluster::spoken.max;
  for (auto& [number, member] : known.nodes)
    most = std::min(most, member.protocol_max);
  if (known.cluster->protocol != most)
    say("all members speak protocol " + std::to_string(most) + ", the cluster uses "
        + std::to_string(known.cluster->protocol));
  // Whoever has left hears nothing more; it may still run if the answer to the order got lost.
  for (auto& [number, n] : nodes_)
    if (n->now && known.nodes.contains(number) && n->part->protocol() != most)
      say("node " + std::to_string(number) + " uses protocol " + std::to_string(n->part->protocol())
          + ", the cluster " + std::to_string(most));
}

} // namespace tutti::sim
