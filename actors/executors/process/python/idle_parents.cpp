#include "actors/executors/process/python/idle_parents.hpp"

#include <algorithm>

// The pool of idle *warm parents*: Python interpreters that have imported a step's libraries, and
// fork a process for each job, which saves the import time. A job can use only a parent with the
// same key. A *session* is a fork that stays alive for the next step of the same run.
//
// A job prefers its own session, and then the parent that has imported most of its libraries. The
// pool is limited in number and memory. It first evicts *spare* parents, which are cheap to lose:
// duplicates of a key, and *transient* ones, which no other run is likely to use. Then it evicts
// the least recently used, and those with a session last. Idle and old parents expire.
namespace tutti::worker {

namespace {

/// Sessions expire, because a node is not notified when a run finishes.
constexpr std::int64_t session_idle_max_ms = 30'000;
/// The next step of a run usually follows within this time. After it, the run has probably finished
/// or waits for something, so its parent is better used than importing the libraries once more.
constexpr std::int64_t session_reservation_ms = 1000;
constexpr std::int64_t spare_parent_idle_max_ms = 300'000;
constexpr std::ptrdiff_t idle_sessions_per_key_max = 16;

void end_warm_session(idle_parent& parent) {
  if (parent.claim.session.empty())
    return;
  // If this fails, the supervisor has exited, and the fork with it.
  send_line(parent.process.link, {{"op", "end_session"}});
  parent.claim.session.clear();
  parent.state.session_bytes = 0;
}

} // namespace

void idle_parents::add(idle_parent parent) {
  if (parent.state.session_bytes == 0)
    parent.claim.session.clear();
  const auto position = std::ranges::upper_bound(parents_, parent.used_ms, {},
                                                 &idle_parent::used_ms);
  parents_.insert(position, std::move(parent));
}

const idle_parent* idle_parents::find_session(const std::string& session) const {
  const auto found = std::find_if(parents_.rbegin(), parents_.rend(),
                                  [&](const auto& one) { return one.claim.session == session; });
  return session.empty() || found == parents_.rend() ? nullptr : &*found;
}

bool idle_parents::has(const std::string& key) const {
  return std::ranges::any_of(parents_, [&](const auto& one) { return one.claim.key == key; });
}

std::vector<module_list> idle_parents::modules_of(const std::string& family) const {
  std::vector<module_list> lists;
  for (const auto& one : parents_)
    if (one.claim.session.empty() && one.claim.key.starts_with(family))
      lists.push_back(one.claim.parent_modules);
  return lists;
}

const idle_parent* idle_parents::find_best(const warm_claim& claim) const {
  const idle_parent* best = nullptr;
  std::size_t best_count = 0;
  for (const auto& one : parents_) {
    if (one.claim.key != claim.key || !one.claim.session.empty())
      continue;
    if (const auto count = imported_count(one.claim.parent_branches, claim.branch);
        count >= best_count) {
      best = &one;
      best_count = count;
    }
  }
  return best;
}

std::optional<idle_parent> idle_parents::take(const warm_claim& claim, std::int64_t now_ms) {
  const auto fits = [&](const idle_parent& one) { return one.claim.key == claim.key; };
  for (const auto* one : {find_session(claim.session), find_best(claim)})
    if (one != nullptr && fits(*one))
      return extract(parents_.begin() + (one - parents_.data()));
  const auto oldest = std::ranges::find_if(parents_, fits);
  if (oldest == parents_.end())
    return std::nullopt;
  // All parents with this key hold other sessions.
  const auto paused = std::ranges::find_if(parents_, [&](const idle_parent& one) {
    return fits(one) && one.claim.run != claim.run
           && now_ms - one.used_ms >= session_reservation_ms;
  });
  if (paused != parents_.end())
    return extract(paused);
  // Leave them alone if one more parent of the same size fits into the pool. Parents without a
  // session do not count, since it can displace them.
  auto kept_bytes = oldest->state.parent_bytes;
  std::size_t kept_count = 1;
  for (const auto& one : parents_)
    if (!one.claim.session.empty()) {
      kept_bytes += one.state.parent_bytes + one.state.session_bytes;
      ++kept_count;
    }
  if (kept_count <= options_.warm_max && kept_bytes <= options_.warm_memory_bytes
      && std::ranges::count_if(parents_, fits) < idle_sessions_per_key_max)
    return std::nullopt;
  return extract(oldest);
}

std::optional<idle_parent> idle_parents::take_excess() {
  if (parents_.size() <= options_.warm_max && bytes() <= options_.warm_memory_bytes)
    return std::nullopt;
  // First remove a parent that exceeds the memory limit by itself; it must not displace the others.
  auto found = std::ranges::find_if(parents_, [&](const auto& one) {
    return one.state.parent_bytes + one.state.session_bytes > options_.warm_memory_bytes;
  });
  for (auto one = parents_.begin(); found == parents_.end() && one != parents_.end(); ++one)
    // A transient parent stays if it was used last, because the next step of its run may need it.
    if (is_spare(one) && (!one->is_transient || one + 1 != parents_.end()))
      found = one;
  if (found == parents_.end())
    // This finds the first, and so the least recently used, parent without a session, if any.
    found = std::ranges::min_element(parents_, {},
                                     [](const auto& one) { return !one.claim.session.empty(); });
  return extract(found);
}

std::vector<idle_parent> idle_parents::take_expired(std::int64_t now_ms) {
  std::vector<idle_parent> expired;
  for (auto index = std::ssize(parents_); index-- > 0;) {
    const auto one = parents_.begin() + index;
    const auto idle_ms = now_ms - one->used_ms;
    if (idle_ms >= session_idle_max_ms)
      end_warm_session(*one);
    if (idle_ms >= options_.warm_idle_ms || (idle_ms >= spare_parent_idle_max_ms && is_spare(one))
        || (one->claim.session.empty() && now_ms - one->created_ms >= warm_parent_age_max_ms))
      expired.push_back(extract(one));
  }
  return expired;
}

void idle_parents::end_sessions_of(const std::string& run) {
  for (auto& one : parents_)
    if (one.claim.run == run)
      end_warm_session(one);
}

std::int64_t idle_parents::bytes() const {
  std::int64_t sum = 0;
  for (const auto& one : parents_)
    sum += one.state.parent_bytes + one.state.session_bytes;
  return sum;
}

idle_parent idle_parents::extract(iterator parent) {
  auto taken = std::move(*parent);
  parents_.erase(parent);
  return taken;
}

/// Whether a parent without a session is transient, or has a younger duplicate. The youngest parent
/// of a key is the one to keep, because its age decides when it is replaced.
bool idle_parents::is_spare(iterator parent) {
  const auto is_younger = [&](const idle_parent& other) {
    return std::pair{other.created_ms, other.process.pid}
             > std::pair{parent->created_ms, parent->process.pid}
           && other.claim.key == parent->claim.key;
  };
  return parent->claim.session.empty()
         && (parent->is_transient || std::ranges::any_of(parents_, is_younger));
}

} // namespace tutti::worker
