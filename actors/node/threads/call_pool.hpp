#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace tutti::actors {

/// Threads for calls that may wait or take long, so that nobody else waits behind them. Holds no
/// more than those who call have under way: requests and streams, which the server counts, or
/// entities in memory.
class call_pool {
public:
  /// With a `niceness` over 0 the threads get what others leave of the processors.
  explicit call_pool(std::size_t threads, int niceness = 0);
  call_pool(const call_pool&) = delete;
  call_pool& operator=(const call_pool&) = delete;

  ~call_pool();

  /// Waits for calls that have begun; the others are dropped, and so are those that come later. Not
  /// from two threads at a time.
  void stop();

  /// `call` must not throw. From any thread.
  void operator()(std::function<void()> call);

private:
  void run(int niceness);

  std::mutex lock_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> calls_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

} // namespace tutti::actors
