#include "runtime/jobs/broker/offer_queue.hpp"

#include <algorithm>

namespace tutti::jobs {

namespace {

std::size_t offer_bytes(const engine::worker_job& job) {
  constexpr std::size_t names_bytes = 256;
  return sizeof(job) + job.params_json.capacity() + job.external_id.size()
         + names_bytes * (1 + job.credentials.secrets.size());
}

} // namespace

bool offer_queue::has_room(const engine::worker_order& order) const {
  if (entries_.size() < limits_.queued_max)
    return true;
  if (entries_.size() >= limits_.queued_max + limits_.queued_max / 4)
    return false;
  const auto type = types_.find(order.type);
  if (type == types_.end())
    return true;
  const auto labels = type->second.find(order.labels);
  return labels == type->second.end() || labels->second.size() < limits_.queued_max / 100;
}

void offer_queue::push(engine::worker_order order) {
  remove(order.job.step);
  auto& [step, made] = *entries_.emplace(order.job.step, entry{}).first;
  made.fence = order.job.fence;
  made.type = types_.try_emplace(std::move(order.type)).first;
  made.labels = made.type->second.try_emplace(std::move(order.labels)).first;
  made.place = made.labels->second.emplace(order.since, &step);
  if (bytes_ + offer_bytes(order.job) > limits_.queued_max_bytes)
    return;
  made.job = std::make_unique<engine::worker_job>(std::move(order.job));
  bytes_ += offer_bytes(*made.job);
}

const engine::entity_id* offer_queue::oldest_for(const worker_demand& who) const {
  const auto type = types_.find(who.type);
  if (type == types_.end())
    return nullptr;
  const line::value_type* oldest = nullptr;
  for (const auto& [labels, waiting] : type->second)
    if ((!oldest || waiting.begin()->first < oldest->first)
        && std::includes(who.labels.begin(), who.labels.end(), labels.begin(), labels.end()))
      oldest = &*waiting.begin();
  return oldest ? oldest->second : nullptr;
}

std::optional<offer_queue::offer> offer_queue::pop(const worker_demand& who) {
  const auto* step = oldest_for(who);
  if (!step)
    return std::nullopt;
  return extract(entries_.find(*step));
}

offer_queue::offer offer_queue::extract(entry_map::iterator at) {
  auto node = entries_.extract(at);
  auto& gone = node.mapped();
  gone.labels->second.erase(gone.place);
  if (gone.labels->second.empty())
    gone.type->second.erase(gone.labels);
  if (gone.type->second.empty())
    types_.erase(gone.type);
  if (gone.job)
    bytes_ -= offer_bytes(*gone.job);
  return {{std::move(node.key()), gone.fence}, std::move(gone.job)};
}

bool offer_queue::remove(const engine::entity_id& step) {
  const auto at = entries_.find(step);
  if (at == entries_.end())
    return false;
  extract(at);
  return true;
}

void offer_queue::remove_shard(engine::shard_no shard, engine::shard_no shards) {
  for (auto i = entries_.begin(); i != entries_.end();)
    if (const auto at = i++; engine::shard_of(at->first, shards) == shard)
      extract(at);
}

std::vector<step_type_counts> offer_queue::counts(engine::time_ms wall_now) const {
  std::vector<step_type_counts> out;
  for (const auto& [type, lines] : types_) {
    auto& sum = out.emplace_back(step_type_counts{.type = type});
    for (const auto& [labels, waiting] : lines) {
      sum.waiting += std::ssize(waiting);
      sum.oldest_wait_ms = std::max(sum.oldest_wait_ms, wall_now - waiting.begin()->first);
    }
  }
  return out;
}

} // namespace tutti::jobs
