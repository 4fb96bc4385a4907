#include "runtime/jobs/fence.hpp"

#include <algorithm>

namespace tutti::jobs {

void fence::raise(const engine::entity_id& step, std::uint64_t term) {
  auto& newest = terms_[shard_of(step)];
  newest = std::max(newest, term);
}

void fence::finish(const std::string& uuid) {
  if (!finished_.insert(uuid).second)
    return;
  oldest_first_.push_back(uuid);
  if (oldest_first_.size() <= finished_max_)
    return;
  finished_.erase(oldest_first_.front());
  oldest_first_.pop_front();
}

bool fence::is_too_late(const launch_order& what) const {
  return what.term < terms_[shard_of(what.step)] || is_finished(what.job.step_uuid);
}

engine::shard_no fence::shard_of(const engine::entity_id& step) const {
  return engine::shard_of(step, static_cast<engine::shard_no>(terms_.size()));
}

} // namespace tutti::jobs
