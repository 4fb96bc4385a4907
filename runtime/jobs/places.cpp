#include "runtime/jobs/places.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/model/job_needs.hpp"

#include <algorithm>
#include <limits>

namespace tutti::jobs {

places::places(node_room own, gpu_numbers gpus) : own_(std::move(own)), gpus_(std::move(gpus)) {
  own_.capacity.gpus = std::ssize(gpus_);
}

std::optional<gpu_numbers> places::gpus_for(const std::string& uuid, std::int64_t count) const {
  if (const auto at = running_.find(uuid); at != running_.end() && !at->second.gpus.empty())
    return at->second.gpus;
  gpu_numbers chosen;
  for (const auto gpu : gpus_)
    if (std::ssize(chosen) < count && !used_gpus_.contains(gpu))
      chosen.push_back(gpu);
  return std::ssize(chosen) == count ? std::optional{std::move(chosen)} : std::nullopt;
}

void places::take(const std::string& uuid, const needs& what,
                  std::optional<engine::job_share> share, gpu_numbers gpus) {
  if (const auto at = running_.find(uuid); at != running_.end() && !at->second.gpus.empty())
    gpus = at->second.gpus;
  else
    for (const auto gpu : gpus)
      invariant(!used_gpus_.contains(gpu), "a GPU is given to one job at a time");
  auto amounts = what.amounts();
  amounts.gpus = std::max<std::int64_t>(amounts.gpus, std::ssize(gpus));
  insert(uuid, {amounts, std::move(share), std::move(gpus)});
}

void places::restore(const std::string& uuid, const job_allocation& allocated) {
  insert(uuid, {.amounts = model::amounts_of(allocated), .gpus = allocated.gpus});
}

void places::insert(const std::string& uuid, running_job job) {
  free(uuid);
  if (job.share)
    usage_.start(*job.share);
  ++own_.slots_used;
  own_.used += job.amounts;
  used_gpus_.insert(job.gpus.begin(), job.gpus.end());
  running_[uuid] = std::move(job);
}

void places::adopt(const std::string& uuid) {
  if (!running_.contains(uuid))
    take(uuid, {});
}

void places::free(const std::string& uuid) {
  auto at = running_.find(uuid);
  if (at == running_.end())
    return;
  --own_.slots_used;
  own_.used -= at->second.amounts;
  for (const auto gpu : at->second.gpus)
    used_gpus_.erase(used_gpus_.find(gpu));
  if (const auto& share = at->second.share)
    usage_.finish(*share);
  running_.erase(at);
}

void places::finish(const std::string& uuid, engine::time_ms now) {
  if (const auto at = running_.find(uuid); at != running_.end())
    if (const auto& share = at->second.share)
      usage_.hold(*share, now, {}, at->second.amounts);
  free(uuid);
}

node_room places::own(bool open) const {
  auto out = own_;
  out.open = open;
  return out;
}

void places::tell(node_room other) {
  auto node = other.node;
  told_[node] = std::move(other);
}

void places::expect(node_no other, const needs& what) {
  if (auto at = told_.find(other); at != told_.end())
    at->second.take(what);
}

void places::fill(node_no other) {
  if (auto at = told_.find(other); at != told_.end())
    at->second.slots_used = at->second.slots + hook_slots;
}

std::vector<node_room> places::others(std::vector<node_room> known) const {
  for (auto& x : known) {
    auto at = told_.find(x.node);
    if (at == told_.end()) {
      x.slots = 1;
      x.slots_used = x.slots + hook_slots;
      for (const auto kind : model::resource_kinds)
        x.capacity.*kind = std::numeric_limits<std::int64_t>::max();
      x.labels.insert(x.labels.end(), model::node_feature::all.begin(),
                      model::node_feature::all.end());
      continue;
    }
    x.open = x.open && at->second.open;
    x.slots = at->second.slots;
    x.slots_used = at->second.slots_used;
    x.capacity = at->second.capacity;
    x.used = at->second.used;
    x.labels.insert(x.labels.end(), at->second.labels.begin(), at->second.labels.end());
  }
  return known;
}

std::optional<overdue_job> places::oldest_overdue(const std::vector<node_no>& nodes) const {
  std::optional<overdue_job> oldest;
  for (const auto node : nodes)
    if (const auto at = told_.find(node); at != told_.end())
      for (const auto& job : at->second.overdue)
        if (could_run(job.what, own_) && (!oldest || job.promote_time < oldest->promote_time))
          oldest = job;
  return oldest;
}

} // namespace tutti::jobs
