#include "actors/admin/health_monitor.hpp"

#include "actors/executors/pool/pool_handle.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "actors/node/settings/settings_part.hpp"

#include <future>

// Collects the facts that runtime/cluster/health.cpp judges: the poll of the members, the
// executors, and the causes of this node's own faults, which the poll does not carry.
namespace tutti::actors {

std::shared_ptr<const health_snapshot> health_monitor::current(std::chrono::milliseconds age_max) {
  const auto oldest = std::chrono::steady_clock::now() - age_max;
  const std::scoped_lock guard{mutex_};
  if (latest_ && latest_->start_time >= oldest)
    return latest_;
  const auto start_time = std::chrono::steady_clock::now();
  health_snapshot next{poll_members(), {}, start_time};
  next.facts.lease_ms = node_.settings().current().executor_lease_ms;
  add_own_faults(next.facts);
  add_executors(next.facts);
  next.health = cluster::assess_health(next.facts);
  return latest_ = std::make_shared<const health_snapshot>(std::move(next));
}

cluster_poll health_monitor::poll_members() const {
  cluster_poll alone;
  alone.facts.members.emplace_back().node = node_.id();
  if (!node_.cluster())
    return alone;
  // A poll ends after a second, unless the node is shutting down.
  constexpr std::chrono::seconds timeout{3};
  const auto promise = std::make_shared<std::promise<cluster_poll>>();
  auto future = promise->get_future();
  node_.cluster()->poll([promise](cluster_poll found) { promise->set_value(std::move(found)); });
  return future.wait_for(timeout) == std::future_status::ready ? future.get() : alone;
}

void health_monitor::add_own_faults(cluster::observation& facts) const {
  const auto self = std::ranges::find(facts.members, node_.id(), &cluster::observed_member::node);
  if (self == facts.members.end())
    return;
  self->clock = node_.clock().status();
  self->low_disk_space = node_.gauges().low_disk_space;
  if (const auto trouble = node_.trouble()) {
    self->read_only = true;
    self->disk_error = trouble->message;
  }
  if (const auto failure = node_.blob_store().problem()) {
    self->lacks_blob_store = true;
    self->blob_store_error = failure->message;
  }
}

void health_monitor::add_executors(cluster::observation& facts) const {
  const auto pool = node_.executors()->status();
  if (!pool)
    return;
  auto& all = facts.executors.emplace();
  for (const auto& one : pool->executors)
    all.push_back({one.ref.id, one.ref.name, one.address, one.problem, one.running});
  for (const auto& one : pool->lost)
    all.push_back({0, one.name, one.address, {}, one.running, wall_ms() - one.time});
}

} // namespace tutti::actors
