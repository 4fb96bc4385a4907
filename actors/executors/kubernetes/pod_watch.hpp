#pragma once

#include "actors/executors/kubernetes/kube_api.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

namespace tutti::remote {

/// How the API is reached from one actor: all that comes back comes on that actor, one at a time.
struct kube_link {
  using on_end = std::function<void(const result<http_response>&)>;
  using on_text = std::function<void(const std::string&)>;

  kube_place place;
  std::function<void(http_request, on_end)> send;
  /// The number of the stream, or 0: then `done` has been called.
  std::function<http_client::call_id(http_request, on_text, on_end)> stream;
  std::function<void(http_client::call_id)> cancel;
  std::function<void(std::chrono::milliseconds, std::function<void()>)> later;
  /// Between tries after errors: first and longest pause.
  std::chrono::milliseconds pause_min{1'000};
  std::chrono::milliseconds pause_max{60'000};
};

/// The pause before try number `tries`, from 1.
std::chrono::milliseconds pause_before(const kube_link& link, int tries);

/// Tells what happens to all pods of steps: a list of them once, then one watch, and a new list
/// when the API has forgotten what came in between.
class pod_watch {
public:
  struct listener {
    std::function<void(const pod_seen&)> seen;
    std::function<void(const pod_seen&)> gone;
    /// List number `list` has ended: it had every pod that was there when it began.
    std::function<void(std::uint64_t list)> listed;
  };

  pod_watch(const kube_link& link, listener to) : link_(link), to_(std::move(to)) {}

  /// Goes on if it runs.
  void begin();
  void end();

  /// The list that has begun last.
  std::uint64_t list() const { return list_; }

private:
  void list_anew();
  void ask_page(const std::string& more);
  void on_page(const result<http_response>& answer);
  void follow();
  void on_change(const pod_change& x);
  void on_end(const result<http_response>& answer);
  void try_later();
  /// Words for an earlier life are dropped.
  std::function<void()> if_current(void (pod_watch::*what)());

  const kube_link& link_;
  listener to_;
  watch_reader reader_;
  std::string version_; ///< all up to it has been told
  http_client::call_id stream_ = 0;
  std::uint64_t list_ = 0;
  std::uint64_t life_ = 0;
  int failures_ = 0; ///< since the last good answer
  bool runs_ = false;
  bool is_lost_ = false; ///< the stream makes no sense any more
};

} // namespace tutti::remote
