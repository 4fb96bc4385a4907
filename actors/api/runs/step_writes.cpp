#include "actors/api/runs/step_writes.hpp"

#include "runtime/engine/rows/rows.hpp"

namespace tutti::http {

step_writes::counter step_writes::watch(const std::string& workflow_id) {
  const std::lock_guard guard{lock_};
  std::erase_if(counters_, [](const auto& x) { return x.second.expired(); });
  auto& known = counters_[workflow_id];
  auto out = known.lock();
  if (!out)
    known = out = std::make_shared<std::atomic<std::uint64_t>>(0);
  return out;
}

void step_writes::observe(const std::vector<storage::shard_write>& parts) {
  const std::lock_guard guard{lock_};
  if (counters_.empty())
    return;
  for (const auto& part : parts)
    for (const auto& row : part.apply)
      if (row.key.starts_with('s'))
        count(row);
}

void step_writes::count(const storage::row_op& row) {
  const auto found = counters_.find(engine::rows::first_text(row.key));
  if (found == counters_.end())
    return;
  if (const auto writes = found->second.lock())
    ++*writes;
  else
    counters_.erase(found);
}

} // namespace tutti::http
