#pragma once

#include "actors/executors/workers/broker_actor.hpp"
#include "tools/sim/worker_sabotage.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace tutti::sim {

/// The real broker of one life of a node. Keepers and workers reach it through this class, which
/// shows each order to the laws, applies sabotage, and cuts the broker off when the node dies.
class node_broker final : public wire::worker_orders {
public:
  using response_handler = std::function<void(result<actors::poll_response>)>;
  using order_observer = std::function<void(const engine::worker_order&)>;

  /// `on_order` may be empty.
  node_broker(caf::actor_system& system, actors::broker_deps deps, worker_sabotage sabotage,
              order_observer on_order);

  void carry_out(std::vector<engine::worker_order> orders) override;
  void drop_shard(engine::shard_no shard) override;

  /// `done` is called once.
  void poll(actors::poll_request request, response_handler done);

  /// The node dies: open requests fail, and nothing leaves the broker any more.
  void close();

  const std::shared_ptr<actors::job_broker>& broker() const { return broker_; }

private:
  /// Returns null if the report is not to reach its step.
  engine::message_ptr sabotaged(const engine::entity_id& step, engine::message_ptr what);

  worker_sabotage sabotage_;
  order_observer on_order_;
  std::shared_ptr<actors::job_broker> broker_;
  std::map<std::uint64_t, response_handler> open_;
  /// For sabotage, by the name of the job.
  std::map<std::string, std::int64_t> newest_fences_;
  std::map<std::string, std::string> last_ids_;
  bool closed_ = false;
};

} // namespace tutti::sim
