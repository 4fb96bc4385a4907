#include "runtime/base/log.hpp"
#include "tools/sim/checks.hpp"
#include "tools/sim/cluster_world.hpp"

#include <fmt/core.h>

/// One broken link in a cluster that is otherwise healthy.
namespace tutti::sim {

namespace {

constexpr time_ms stall_max_ms = 15'000;
constexpr time_ms progress_probe_interval_ms = 1'000;
constexpr time_ms takeover_max_ms = 20'000;

} // namespace

void cluster_world::cut_link() {
  if (!unharmed_but(0))
    return;
  const auto up = nodes_up();
  const auto first = dice(up.size());
  const auto one = up[first]->number;
  const auto other = up[(first + 1 + dice(up.size() - 1)) % up.size()]->number;
  const auto is_one_way = dice(3) == 0;
  const auto span = static_cast<time_ms>(dice(3) == 0 ? dice(6'000) : 20'000 + dice(40'000));
  log::debug("sim-cut-link", {{"from", std::to_string(one)}, {"to", std::to_string(other)}});
  net_.cut(one, other, true);
  net_.cut(other, one, !is_one_way);
  ++unhealed_;
  later(0, 0, span, [this] { net_.heal(); });
  later(0, 0, span + stall_max_ms + 1, [this] { --unhealed_; });
  for (time_ms delay = 0; delay <= span + stall_max_ms; delay += progress_probe_interval_ms)
    later(0, 0, delay, [this, is_cut = delay <= span] {
      probe_reads();
      if (is_cut)
        expect_progress();
    });
  if (span > takeover_max_ms)
    later(0, 0, takeover_max_ms, [this, one, other] { expect_takeover(one, other); });
}

void cluster_world::probe_reads() {
  for (auto* node : nodes_up())
    for (shard_no shard = 0; shard < options_.shards; ++shard)
      node->now->read(shard, [this, reader = node->number, shard](const result<bool>& ready) {
        if (ready && !dying_)
          last_read_times_[{reader, shard}] = now_;
      });
}

/// Soon every node has read every shard, and every message that waits now has been handled.
void cluster_world::expect_progress() {
  for (shard_no shard = 0; shard < options_.shards; ++shard)
    later(0, 0, stall_max_ms,
          [this, shard, since = now_,
           is_delivered = delivery_probe(rows_, shard, options_.shards)] {
            if (!is_delivered())
              say(fmt::format("the messages of shard {} stalled for 15 s", shard));
            for (const auto* node : nodes_up())
              if (last_read_times_[{node->number, shard}] < since)
                say(fmt::format("the reads of shard {} at node {} stalled for 15 s", shard,
                                node->number));
          });
}

void cluster_world::expect_takeover(node_no one, node_no other) {
  const auto leads = [this](node_no node) {
    return !nodes_.at(node)->part->links().leaders().of(node).empty();
  };
  ++found_.cases["cluster: a link stays broken"];
  // Only a stall proves that the invariants notice a missing relay.
  if (options_.skips_relay)
    return;
  if (relay_between(one, other) == 0 || relay_between(other, one) == 0)
    say(fmt::format("nodes {} and {} do not report their broken link", one, other));
  if (leads(one) && leads(other))
    say(fmt::format("nodes {} and {} both still lead shards without a direct link", one, other));
}

/// 0 unless `from` sends its frames for `to` through a third node.
node_no cluster_world::relay_between(node_no from, node_no to) const {
  if (const auto& part = nodes_.at(from)->part)
    for (const auto& peer : part->links().peers())
      if (peer.node == to)
        return peer.via;
  return 0;
}

bool cluster_world::reaches(node_no from, node_no to) const {
  const auto via = relay_between(from, to);
  return via == 0 ? net_.connected(from, to) : net_.connected(from, via) && net_.connected(via, to);
}

} // namespace tutti::sim
