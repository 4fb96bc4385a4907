#include "runtime/jobs/queue.hpp"

#include <algorithm>
#include <utility>

namespace tutti::jobs {

namespace {

std::size_t order_bytes(const launch_order& what) {
  auto size = what.job.script.size() + what.job.params_json.size();
  for (const auto& one : what.job.argv)
    size += one.size();
  for (const auto& [name, value] : what.job.env)
    size += name.size() + value.size();
  return size;
}

} // namespace

const launch_order* queue::find(const std::string& uuid) const {
  auto at = positions_.find(uuid);
  return at == positions_.end() ? nullptr : &at->second.in_lane->what;
}

engine::time_ms queue::oldest_time() const {
  engine::time_ms oldest = 0;
  for (const auto& lane : lanes_)
    if (const auto time = lane.second.front().what.queue_time; oldest == 0 || time < oldest)
      oldest = time;
  return oldest;
}

std::vector<lane_summary> queue::lanes() const {
  std::vector<lane_summary> out;
  out.reserve(lanes_.size());
  for (const auto& [what, line] : lanes_)
    out.push_back({what, std::ssize(line), line.front().what.queue_time});
  return out;
}

void queue::push(launch_order what) {
  insert({++last_number_, std::move(what)}, false);
}

void queue::put_back(launch_order what) {
  insert({taken_number_, std::move(what)}, true);
}

void queue::insert(waiting one, bool first) {
  auto [at, fresh] = positions_.try_emplace(one.what.job.step_uuid);
  if (!fresh)
    return;
  bytes_ += order_bytes(one.what);
  auto lane = lanes_.try_emplace(one.what.job.needs).first;
  auto& line = lane->second;
  at->second = {lane, line.insert(first ? line.begin() : line.end(), std::move(one))};
}

std::optional<launch_order> queue::take(const std::function<bool(const needs&)>& can) {
  const auto rank = [](lane_map::iterator lane) {
    return std::pair{!lane->first.is_hook, lane->second.front().number};
  };
  auto best = lanes_.end();
  for (auto i = lanes_.begin(); i != lanes_.end(); ++i)
    if ((best == lanes_.end() || rank(i) < rank(best)) && can(i->first))
      best = i;
  if (best == lanes_.end())
    return std::nullopt;
  taken_number_ = best->second.front().number;
  return remove(best->second.front().what.job.step_uuid);
}

std::optional<launch_order> queue::remove(const std::string& uuid) {
  auto at = positions_.find(uuid);
  if (at == positions_.end())
    return std::nullopt;
  auto [lane, in_lane] = at->second;
  positions_.erase(at);
  auto out = std::move(in_lane->what);
  bytes_ -= order_bytes(out);
  lane->second.erase(in_lane);
  if (lane->second.empty())
    lanes_.erase(lane);
  return out;
}

std::vector<launch_order> queue::take_all() {
  std::vector<waiting> all;
  for (auto& [what, lane] : lanes_)
    std::move(lane.begin(), lane.end(), std::back_inserter(all));
  clear();
  std::sort(all.begin(), all.end(), [](auto& a, auto& b) { return a.number < b.number; });
  std::vector<launch_order> out;
  for (auto& x : all)
    out.push_back(std::move(x.what));
  return out;
}

void queue::clear() {
  positions_.clear();
  bytes_ = 0;
  lanes_.clear();
}

} // namespace tutti::jobs
