#include "runtime/jobs/queue.hpp"

#include <algorithm>
#include <bit>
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

/// As with priorities, aging claims at most one start in ten, so a backlog cannot block the others.
constexpr std::int64_t passes_before_reservation = 9;
constexpr engine::time_ms first_reservation_ms = 300'000;

/// A running job may itself wait for one that the reservation holds back, so a reservation pauses.
/// Periods and pauses grow, so that one period outlasts any job that finishes.
bool is_reservation_period(engine::time_ms overdue_ms) {
  return overdue_ms >= 0
         && std::bit_width(static_cast<std::uint64_t>(overdue_ms / first_reservation_ms)) % 2 == 0;
}

} // namespace

const launch_order* queue::find(const std::string& uuid) const {
  auto at = positions_.find(uuid);
  return at == positions_.end() ? nullptr : &at->second.in_line->what;
}

std::size_t queue::count(const engine::job_share& share) const {
  return static_cast<std::size_t>(shares_.waiting(share));
}

engine::time_ms queue::oldest_time() const {
  engine::time_ms oldest = 0;
  for (const auto& lane : lanes_)
    for (const auto& line : lane.second)
      if (const auto time = line.second.front().what.queue_time; oldest == 0 || time < oldest)
        oldest = time;
  return oldest;
}

std::vector<lane_summary> queue::lanes() const {
  std::vector<lane_summary> out;
  out.reserve(lanes_.size());
  for (const auto& [what, lines] : lanes_) {
    auto& lane
      = out.emplace_back(lane_summary{.what = what,
                                      .since = lines.begin()->second.front().what.queue_time,
                                      .priority = lines.rbegin()->first.priority});
    for (const auto& line : lines) {
      lane.count += std::ssize(line.second);
      lane.since = std::min(lane.since, line.second.front().what.queue_time);
    }
  }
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
  shares_.add(one.what.job.share);
  const auto lane = lanes_.try_emplace(one.what.job.needs).first;
  const auto line = lane->second.try_emplace(one.what.job.share).first;
  auto& jobs = line->second;
  at->second = {lane, line, jobs.insert(first ? jobs.begin() : jobs.end(), std::move(one))};
}

std::optional<launch_order> queue::take(const std::function<bool(const needs&)>& can) {
  const needs* asked = nullptr;
  auto fits = false;
  return take_if([&](const launch_order& first) {
    if (asked == nullptr || *asked != first.job.needs)
      fits = can(first.job.needs);
    asked = &first.job.needs;
    return fits;
  });
}

std::optional<launch_order> queue::take_if(const std::function<bool(const launch_order&)>& can) {
  engine::share_picker<const waiting*> hooks{shares_};
  engine::share_picker<const waiting*> others{shares_};
  for (const auto& [wanted, lines] : lanes_)
    for (const auto& line : lines)
      if (const auto& first = line.second.front(); can(first.what))
        (wanted.is_hook ? hooks : others)
          .consider(first.what.job.share, static_cast<std::int64_t>(first.number), &first);
  auto next = hooks.pick(now_);
  if (!next)
    next = others.pick(now_);
  if (!next)
    return std::nullopt;
  const auto& job = next->item->what.job;
  shares_.charge(job.share, next->promoted);
  taken_number_ = next->item->number;
  return remove(job.step_uuid);
}

std::optional<launch_order> queue::remove(const std::string& uuid) {
  auto at = positions_.find(uuid);
  if (at == positions_.end())
    return std::nullopt;
  auto [lane, line, in_line] = at->second;
  positions_.erase(at);
  auto out = std::move(in_line->what);
  bytes_ -= order_bytes(out);
  shares_.remove(out.job.share);
  line->second.erase(in_line);
  if (line->second.empty())
    lane->second.erase(line);
  if (lane->second.empty())
    lanes_.erase(lane);
  return out;
}

void queue::record_start(const needs& started, const node_room& here) {
  if (started.memory_mb == 0)
    return;
  const waiting* oldest = nullptr;
  for (const auto& [wanted, lines] : lanes_) {
    if (wanted.memory_mb == 0 || !could_run(wanted, here))
      continue;
    for (const auto& line : lines)
      if (oldest == nullptr || line.second.front().number < oldest->number)
        oldest = &line.second.front();
  }
  auto uuid = oldest != nullptr ? oldest->what.job.step_uuid : std::string{};
  passes_ = oldest != nullptr && uuid == passed_uuid_ ? passes_ + 1 : 1;
  passed_uuid_ = std::move(uuid);
}

bool queue::may_reserve() const {
  return passes_ >= passes_before_reservation && !empty();
}

std::int64_t queue::reserved_memory_mb(const needs& what, engine::time_ms now) const {
  const auto* passed = may_reserve() ? find(passed_uuid_) : nullptr;
  if (passed == nullptr || what.memory_mb == 0 || what.is_hook || what == passed->job.needs)
    return 0;
  const auto since = passed->job.share.promote_time;
  return since != 0 && is_reservation_period(now - since) ? passed->job.needs.memory_mb : 0;
}

std::vector<launch_order> queue::take_all() {
  std::vector<waiting> all;
  for (auto& lane : lanes_)
    for (auto& line : lane.second)
      std::move(line.second.begin(), line.second.end(), std::back_inserter(all));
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
  shares_ = {};
}

} // namespace tutti::jobs
