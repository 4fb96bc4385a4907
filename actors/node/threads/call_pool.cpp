#include "actors/node/threads/call_pool.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <utility>

namespace tutti::actors {

call_pool::call_pool(std::size_t threads, int niceness) {
  for (std::size_t i = 0; i < threads; ++i)
    threads_.emplace_back([this, niceness] { run(niceness); });
}

call_pool::~call_pool() {
  stop();
}

void call_pool::stop() {
  std::deque<std::function<void()>> dropped;
  {
    const std::lock_guard guard{lock_};
    stopping_ = true;
    dropped.swap(calls_);
  }
  changed_.notify_all();
  for (auto& one : threads_)
    one.join();
  threads_.clear();
}

void call_pool::operator()(std::function<void()> call) {
  {
    const std::lock_guard guard{lock_};
    if (stopping_)
      return;
    calls_.push_back(std::move(call));
  }
  changed_.notify_one();
}

void call_pool::run(int niceness) {
  // On Linux priorities belong to threads. Without the right one the thread works as others do.
  if (niceness != 0)
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), niceness);
  for (;;) {
    std::function<void()> next;
    {
      std::unique_lock guard{lock_};
      changed_.wait(guard, [&] { return stopping_ || !calls_.empty(); });
      if (stopping_)
        return;
      next = std::move(calls_.front());
      calls_.pop_front();
    }
    next();
  }
}

} // namespace tutti::actors
