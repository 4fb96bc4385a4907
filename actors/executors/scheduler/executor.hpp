#pragma once

#include "actors/executors/pool/executor_pool.hpp"
#include "actors/executors/process/job_runner.hpp"
#include "actors/executors/scheduler/executor_slots.hpp"
#include "actors/shard/messages/shard_messages.hpp"
#include "runtime/base/job_lease.hpp"
#include "runtime/jobs/room.hpp"
#include "runtime/jobs/search.hpp"

#include <caf/actor_system.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace tutti::actors {

class credential_runner;

/// The other nodes of a cluster, as the executor needs them.
class job_peers {
public:
  virtual ~job_peers() = default;

  /// All members but this node, without their agreed silence.
  virtual std::vector<jobs::peer> other_members() const = 0;

  /// How long a majority has not heard of a member.
  virtual std::int64_t agreed_silence_ms(jobs::node_no node) const = 0;

  /// Whether the half with this node counts as the majority when the cluster splits evenly.
  virtual bool casts_vote() const = 0;

  /// The labels of the other nodes, and whether they take jobs. They report their capacity.
  virtual std::vector<jobs::node_room> other_nodes() const = 0;

  /// Whether this node takes new jobs: it is neither cordoned nor draining.
  virtual bool is_open_here() const = 0;
  virtual bool is_draining_here() const = 0;

  /// Differs with each start of this node.
  virtual std::uint64_t incarnation() const = 0;

  /// Whether this node leads the shard of the step in that term, as far as it has heard.
  virtual bool leads(const engine::entity_id& step, std::uint64_t term) const = 0;

  /// Asks a majority the same. `done` is called once, on any thread; false if it cannot be said.
  virtual void confirm_lead(const engine::entity_id& step, std::uint64_t term,
                            std::function<void(bool)> done)
    = 0;

  /// Asks a node whether it has a job.
  virtual void send_job_request(jobs::node_no to, const wire::job_asked& x) = 0;
  virtual void send_job_response(jobs::node_no to, const wire::job_answer& x) = 0;

  /// False if the offer will not arrive.
  virtual bool send_job_offer(jobs::node_no to, const wire::job_offered& x) = 0;

  /// Node 0 stands for all nodes that are up.
  virtual void send_job_order(jobs::node_no to, const wire::job_order& x) = 0;

  /// Reports to all nodes that are up.
  virtual void send_capacity(const jobs::node_room& x) = 0;

  /// Sends to the node that leads the step. False, and nothing is sent, if that is this node.
  virtual bool forward_event(const engine::entity_id& step, const engine::message_ptr& event) = 0;
};

/// The work of steps that runs outside the cluster: pods and HTTP calls.
class remote_jobs {
public:
  virtual ~remote_jobs() = default;

  /// Carries out `run_pod`, `call_http`, `end_remote` or `check_deadlines`, and reports to the
  /// entity. Must not wait.
  virtual void carry_out(const wire::work& order) = 0;
};

struct executor_deps {
  /// False while the node's disk is full, so that other members run the jobs. May be null.
  std::function<bool()> is_healthy{};
  std::shared_ptr<worker::job_runner> runner;
  engine::shard_no shards = 0;
  std::function<wire::shard_keeper_actor(engine::shard_no)> peer;
  std::function<engine::time_ms()> now;
  worker::job_limits limits;
  /// What this node has; all of it is free at first.
  jobs::node_room room;
  gpu_numbers gpus{};
  std::shared_ptr<slot_table> slots = std::make_shared<slot_table>();
  /// Both may be null where jobs leave no files, or nothing runs outside.
  std::shared_ptr<worker::job_cleaner> cleaner{};
  std::shared_ptr<remote_jobs> remote{};
  /// The same object as `runner`; null where jobs get neither credentials nor sandboxes.
  std::shared_ptr<credential_runner> credentials{};
  std::int64_t grace_ms = 10'000;
  /// Jobs that wait for a free place; over it jobs are refused and offered again by their steps.
  std::size_t queue_max = 10'000;
  std::size_t queue_max_bytes = std::size_t{256} << 20U;
  /// Null on a node alone; outlives the executor.
  job_peers* peers = nullptr;
  std::function<engine::steady_time()> steady_now = [] { return engine::steady_time{}; };
  pool_deps pool{};
  /// Broken on purpose: starts what it is told, whoever may have it. Never set outside tests.
  bool skip_fence = false;
};

/// Spawns the executor of a node: orders of steps to the process runner, and its news back to the
/// steps. Nothing of it is durable: jobs have run folders, and steps repeat their orders.
wire::executor_actor spawn_executor(caf::actor_system& system, executor_deps deps);

} // namespace tutti::actors
