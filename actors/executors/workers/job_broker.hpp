#pragma once

#include "actors/shard/messages/worker_orders.hpp"
#include "runtime/base/error.hpp"
#include "runtime/jobs/broker/messages.hpp"

#include <functional>
#include <string_view>
#include <vector>

namespace tutti::actors {

/// The kind of a link's frame that holds a `jobs::broker_frame`.
inline constexpr std::uint16_t broker_frame_kind = 60;

struct poll_request {
  jobs::worker_demand demand{};
  std::vector<jobs::step_report> reports{};
};

struct handed_job {
  engine::worker_job job{};
  std::vector<std::pair<std::string, std::string>> secrets{}; ///< in the clear
};

struct poll_response {
  std::vector<std::pair<jobs::job_ticket, engine::worker_receipt>> receipts{};
  std::vector<jobs::job_ticket> stop{};
  std::vector<handed_job> handed{};
};

/// The node's `jobs::broker` behind an actor. Any thread may call it; after `stop` nothing happens.
class job_broker : public wire::worker_orders {
public:
  /// For `poll` and `cancel`.
  virtual std::uint64_t next_number() = 0;

  /// Commits the reports, then looks for jobs. `done` is called once, on the actor's thread.
  virtual void poll(std::uint64_t number, poll_request request,
                    std::function<void(result<poll_response>)> done)
    = 0;

  /// The client is gone, so the request takes no jobs.
  virtual void cancel(std::uint64_t number) = 0;

  /// Jobs of a response that cannot be delivered go to other workers.
  virtual void give_back(jobs::worker_demand who, std::vector<jobs::job_ticket> tickets) = 0;

  virtual void on_frame(std::uint64_t from, std::string_view payload) = 0;

  /// `stop` without the wait, for a caller that runs the scheduler itself.
  virtual void stop_soon() = 0;

  // The following functions wait for the actor: not for threads of the scheduler.

  /// From now on requests only report, and none waits. Returns when the steps know who has their
  /// jobs, or after two seconds.
  virtual void drain() = 0;

  virtual jobs::broker_counts counts() = 0;
  virtual void stop() = 0;
};

} // namespace tutti::actors
