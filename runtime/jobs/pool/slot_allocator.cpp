#include "runtime/jobs/pool/slot_allocator.hpp"

#include <algorithm>
#include <tuple>

namespace tutti::jobs::pool {

bool fits(const needs& what, const slot_grant& grant) {
  const auto& slot = grant.offers;
  return (what.is_hook || !slot.is_hook) && what.memory_mb <= slot.memory_mb
         && std::all_of(what.labels.begin(), what.labels.end(), [&](const auto& label) {
              return std::find(slot.labels.begin(), slot.labels.end(), label) != slot.labels.end();
            });
}

void slot_allocator::connected::recount() {
  info.running = jobs.size();
  info.memory_used_mb = 0;
  for (const auto& [uuid, memory_mb] : jobs)
    info.memory_used_mb += memory_mb;
  room.slots_used = jobs.size() + grants.size();
  room.memory_used_mb = info.memory_used_mb;
  for (const auto& [number, grant] : grants)
    room.memory_used_mb += grant.memory_mb;
}

const executor_info* slot_allocator::find(std::uint64_t executor) const {
  const auto found = executors_.find(executor);
  return found == executors_.end() ? nullptr : &found->second.info;
}

bool slot_allocator::has_grants(std::uint64_t executor) const {
  const auto found = executors_.find(executor);
  return found != executors_.end() && !found->second.grants.empty();
}

std::vector<executor_info> slot_allocator::list() const {
  std::vector<executor_info> out;
  out.reserve(executors_.size());
  for (const auto& [id, executor] : executors_)
    out.push_back(executor.info);
  return out;
}

bool slot_allocator::on_heartbeat(heartbeat beat) {
  auto& executor = executors_[beat.info.ref.id];
  const auto is_new = executor.info.link != beat.info.link;
  const auto changed = is_new || executor.info.draining != beat.info.draining;
  if (is_new)
    executor.starts_sent = 0;
  executor.info = std::move(beat.info);
  executor.room = {.open = !executor.info.draining,
                   .slots = executor.info.slots,
                   .memory_mb = executor.info.memory_mb,
                   .labels = executor.info.labels};
  // The list of the heartbeat lacks the jobs that were still on their way.
  if (beat.starts_received == executor.starts_sent) {
    executor.jobs.clear();
    for (const auto& [uuid, memory_mb] : beat.jobs)
      executor.jobs.emplace(uuid, memory_mb);
  }
  executor.recount();
  return changed;
}

void slot_allocator::remove(std::uint64_t executor) {
  executors_.erase(executor);
}

void slot_allocator::on_start_sent(std::uint64_t executor, const run_request& request) {
  const auto found = executors_.find(executor);
  if (found == executors_.end())
    return;
  ++found->second.starts_sent;
  found->second.jobs[request.order.job.step_uuid] = request.order.job.needs.memory_mb;
  release(executor, request.grant);
}

void slot_allocator::on_job_ended(std::uint64_t executor, const std::string& step_uuid) {
  if (const auto found = executors_.find(executor); found != executors_.end()) {
    found->second.jobs.erase(step_uuid);
    found->second.recount();
  }
}

void slot_allocator::release(std::uint64_t executor, std::uint64_t grant) {
  if (const auto found = executors_.find(executor); found != executors_.end()) {
    found->second.grants.erase(grant);
    found->second.recount();
  }
}

void slot_allocator::set_demand(node_no member, std::vector<slot_demand> lanes,
                                std::int64_t now_ms) {
  auto& demand = demand_[member];
  demand.ungranted.clear();
  for (const auto& lane : lanes)
    demand.ungranted.push_back(lane.count);
  demand.reported = std::move(lanes);
  demand.deadline_ms = now_ms + demand_timeout_ms;
}

std::vector<slot_demand> slot_allocator::remote_demand() const {
  std::vector<slot_demand> out;
  for (const auto& [member, demand] : demand_)
    if (member != self_)
      out.insert(out.end(), demand.reported.begin(), demand.reported.end());
  return out;
}

/// Among equally loaded executors, the one that has waited longest for a job.
slot_allocator::connected* slot_allocator::least_loaded_for(const needs& what) {
  const auto is_better = [](const connected& a, const connected& b) {
    return std::pair{a.room.slots_used * b.room.slots, a.last_grant}
           < std::pair{b.room.slots_used * a.room.slots, b.last_grant};
  };
  connected* best = nullptr;
  for (auto& [id, executor] : executors_)
    if (executor.room.open && (!best || is_better(executor, *best)) && can_run(what, executor.room))
      best = &executor;
  return best;
}

std::optional<std::pair<node_no, slot_grant>> slot_allocator::next_grant(std::int64_t now_ms) {
  struct candidate {
    std::tuple<bool, std::int64_t, engine::time_ms> rank;
    node_no member = 0;
    std::size_t lane = 0;
    connected* executor = nullptr;
  };

  candidate best{};
  for (const auto& [member, demand] : demand_) {
    for (std::size_t i = 0; i < demand.reported.size(); ++i) {
      const auto& lane = demand.reported[i];
      const std::tuple rank{!lane.what.is_hook, -lane.priority,
                            lane.since - (member == self_ ? locality_bonus_ms : 0)};
      if (demand.ungranted[i] <= 0 || (best.executor && best.rank <= rank))
        continue;
      if (auto* executor = least_loaded_for(lane.what))
        best = {rank, member, i, executor};
    }
  }
  if (!best.executor)
    return std::nullopt;
  auto& demand = demand_.at(best.member);
  --demand.ungranted[best.lane];
  auto& executor = *best.executor;
  const auto memory_mb = demand.reported[best.lane].what.memory_mb;
  slot_grant grant{.number = ++last_grant_,
                   .executor = executor.info.ref,
                   .offers = {.labels = executor.info.labels,
                              .memory_mb = memory_mb,
                              .is_hook = executor.room.slots_used >= executor.room.slots}};
  executor.last_grant = grant.number;
  executor.grants[grant.number] = {memory_mb, now_ms + grant_timeout_ms};
  executor.recount();
  return std::pair{best.member, std::move(grant)};
}

void slot_allocator::expire(std::int64_t now_ms) {
  const auto is_expired = [now_ms](const auto& entry) { return entry.second.deadline_ms < now_ms; };
  // A member that falls silent while jobs wait there will not use or return its grants. Others
  // use theirs within milliseconds.
  const auto member_failed = std::any_of(demand_.begin(), demand_.end(), [&](const auto& entry) {
    return is_expired(entry) && !entry.second.reported.empty();
  });
  std::erase_if(demand_, is_expired);
  for (auto& [id, executor] : executors_) {
    if (std::erase_if(executor.grants, is_expired) > 0)
      executor.recount();
    if (member_failed)
      for (auto& [number, grant] : executor.grants)
        grant.deadline_ms = std::min(grant.deadline_ms, now_ms);
  }
}

} // namespace tutti::jobs::pool
