#include "actors/api/events/change_heads.hpp"

#include <algorithm>

namespace tutti::http {

void change_heads::applied(engine::shard_no shard, std::uint64_t seq) {
  const std::lock_guard guard{lock_};
  auto& known = heads_[shard];
  known.seq = std::max(known.seq, seq);
  if (!closed_)
    for (const auto& x : waiters_)
      x.second(shard);
}

void change_heads::verified(engine::shard_no shard, std::uint64_t seq) {
  const std::lock_guard guard{lock_};
  auto& known = heads_[shard];
  known = {std::max(known.seq, seq), std::chrono::steady_clock::now()};
}

bool change_heads::may_have_more(engine::shard_no shard, std::uint64_t seq,
                                 std::chrono::milliseconds trust) {
  const std::lock_guard guard{lock_};
  const auto& known = heads_[shard];
  return known.seq != seq || known.verified_at < std::chrono::steady_clock::now() - trust;
}

void change_heads::add_waiter(const void* who, std::function<void(engine::shard_no)> wake) {
  wanted_ = true;
  const std::lock_guard guard{lock_};
  waiters_[who] = std::move(wake);
}

void change_heads::remove_waiter(const void* who) {
  const std::lock_guard guard{lock_};
  waiters_.erase(who);
}

void change_heads::close() {
  const std::lock_guard guard{lock_};
  closed_ = true;
}

} // namespace tutti::http
