#pragma once

#include "actors/executors/http/http_client.hpp"
#include "actors/executors/http/mail_request.hpp"

#include <atomic>
#include <condition_variable>
#include <functional>
#include <list>
#include <mutex>
#include <thread>
#include <vector>

namespace tutti::remote {

/// Delivers mail on a few threads, which start when they are needed. libcurl blocks at the end of
/// an SMTP session, so mail cannot share the thread of `http_client`. Any thread may call it.
class mail_client {
public:
  using call_id = http_client::call_id;

  mail_client() = default;
  mail_client(const mail_client&) = delete;
  mail_client& operator=(const mail_client&) = delete;

  /// Aborts the deliveries in progress, and drops the queued ones.
  ~mail_client();

  /// `may_begin` and then, if it agrees, `done` are called on another thread; see `deliver_mail`.
  /// Fails with `overloaded` if the queue is full.
  result<call_id> send(mail_request what, http_client::on_end done,
                       std::function<bool()> may_begin);

  /// `done` may still be called.
  void cancel(call_id id);

private:
  struct delivery {
    call_id id = 0;
    mail_request what;
    http_client::on_end done;
    std::function<bool()> may_begin;
    bool running = false;
    std::atomic<bool> cancelled{false};
  };

  void work();
  /// Under the lock; `end()` if no delivery may start.
  std::list<delivery>::iterator next_delivery();

  std::mutex lock_;
  std::condition_variable changed_;
  std::list<delivery> deliveries_; ///< running and queued, oldest first
  call_id last_id_ = 0;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

} // namespace tutti::remote
