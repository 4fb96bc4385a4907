#pragma once

#include "sdk/cpp/src/commands.hpp"

#include <memory>

namespace tutti::client {

/// What keeps an actor of the service supplied with changes or jobs. Runs in the client's actor.
class feed {
public:
  virtual ~feed() = default;

  /// Takes nothing new, and ends when what it holds has ended.
  virtual void wind_down() = 0;

  /// Ends at once.
  virtual void abort(const caf::error& why) = 0;

  virtual void on_receiver_gone(const caf::error& why) = 0;

  /// False if the job is not held here.
  virtual bool report(const report_job&, const reply_to<accepted>&) { return false; }
};

/// Called once when a feed has ended. The error is set if its receiver is to be told.
using on_feed_end = std::function<void(const caf::error&)>;

struct subscriber_port {
  /// The callback gets the subscriber's error, if any, once the batch is handled.
  std::function<void(run_changes, const std::function<void(const caf::error&)>&)> deliver;
  on_feed_end on_end;
};

struct worker_port {
  std::function<void(job, const reply_to<job_result>&)> deliver;
  std::function<void(stop_job)> interrupt;
  on_feed_end on_end;
};

std::shared_ptr<feed> open_feed(channel& by, std::uint64_t id, const subscribe& what,
                                subscriber_port to, reply_to<subscribed> then);

std::shared_ptr<feed> open_feed(channel& by, std::uint64_t id, const register_worker& what,
                                worker_port to, reply_to<registered> then);

/// Whether a feed goes on trying after this error.
inline bool is_transient(const caf::error& why) {
  return why == errc::unavailable || why == errc::internal;
}

inline constexpr milliseconds poll_wait{20'000};
inline constexpr milliseconds feed_retry_pause{250};

} // namespace tutti::client
