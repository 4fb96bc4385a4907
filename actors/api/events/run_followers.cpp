#include "actors/api/events/run_followers.hpp"

#include "actors/api/events/change_feed.hpp"
#include "runtime/engine/rows/rows.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace tutti::http {

using std::chrono::milliseconds;

namespace {

/// The workflow and instance in the key of a step, a run or its summary; empty for other keys.
/// Loops need no more: their step has the counts of the iterations, in whatever shard those run.
std::string_view instance_in_key(std::string_view key) {
  if (key.empty() || (key[0] != 's' && key[0] != 'i' && key[0] != 'S'))
    return {};
  return key.substr(1, key.find('\0') + sizeof(std::int64_t));
}

std::vector<engine::shard_no> shards_unseen_by(const api_deps& deps) {
  const auto& unseen = deps.changes->unseen_shards;
  return unseen ? unseen() : std::vector<engine::shard_no>{};
}

} // namespace

struct run_followers::entry {
  std::shared_ptr<const api_deps> deps;
  std::shared_ptr<run_follower> who;
  milliseconds pause{0};
  std::string instance;
  std::vector<engine::shard_no> shards;
  // The lock guards the rest.
  std::optional<by_instance::iterator> unchanged{};
  bool asleep = false;
  bool unseen = false;
  int ticks_since_look = 0;

  bool is_in(const std::vector<engine::shard_no>& some) const {
    return std::ranges::find_first_of(shards, some) != shards.end();
  }
};

void run_followers::add(std::shared_ptr<const api_deps> deps, const engine::views::run_name& run,
                        milliseconds pause, std::shared_ptr<run_follower> who) {
  const auto& id = run.workflow_id;
  const auto key = engine::rows::run_state(id, run.instance_id, run.run_id);
  std::vector shards{shard_of(engine::instance_entity(id, run.instance_id, run.run_id),
                              deps->rows.shards),
                     shard_of(engine::workflow_entity(id), deps->rows.shards)};
  const auto x = std::make_shared<entry>(entry{.deps = std::move(deps),
                                               .who = std::move(who),
                                               .pause = pause,
                                               .instance = std::string{instance_in_key(key)},
                                               .shards = std::move(shards)});
  x->unseen = x->is_in(shards_unseen_by(*x->deps));
  const std::lock_guard guard{lock_};
  if (closed_)
    return;
  all_.insert(x);
  plan_look(x, pause);
  if (!std::exchange(ticking_, true))
    plan_tick(x->deps);
}

void run_followers::observe(const std::vector<storage::shard_write>& parts) {
  const std::lock_guard guard{lock_};
  if (unchanged_.empty())
    return;
  for (const auto& part : parts)
    for (const auto& row : part.apply)
      if (const auto instance = instance_in_key(row.key); !instance.empty())
        for (auto [at, end] = unchanged_.equal_range(instance); at != end;)
          wake(entry_ptr{(at++)->second});
}

void run_followers::close() {
  std::set<entry_ptr> dropped;
  const std::lock_guard guard{lock_};
  closed_ = true;
  dropped.swap(all_);
  for (const auto& x : dropped)
    mark_changed(*x);
}

void run_followers::look(const entry_ptr& x) {
  std::unique_lock guard{lock_};
  if (closed_)
    return;
  // Before the read, so that a write beside it leads to another look.
  x->unchanged = unchanged_.emplace(x->instance, x);
  x->ticks_since_look = 0;
  guard.unlock();
  const auto session = x->deps->read_session();
  const auto next = x->who->look();
  guard.lock();
  if (next != next_look::after_write || x->unseen)
    mark_changed(*x);
  if (next == next_look::none || closed_)
    all_.erase(x);
  else
    x->deps->later(x->pause, [this, x] { end_pause(x); });
}

void run_followers::end_pause(const entry_ptr& x) {
  std::unique_lock guard{lock_};
  x->asleep = x->unchanged.has_value();
  if (x->asleep)
    return;
  guard.unlock();
  look(x);
}

void run_followers::plan_tick(const std::shared_ptr<const api_deps>& deps) {
  deps->later(milliseconds{1000}, [this, deps] { tick(deps); });
}

void run_followers::tick(const std::shared_ptr<const api_deps>& deps) {
  constexpr int ticks_without_look_max = 15;
  std::vector<std::pair<entry_ptr, bool>> wishes;
  std::unique_lock guard{lock_};
  wishes.reserve(all_.size());
  for (const auto& x : all_)
    wishes.emplace_back(x, false);
  guard.unlock();
  for (auto& [x, wants_look] : wishes)
    wants_look = x->who->tick();
  const auto unseen = shards_unseen_by(*deps);
  const auto unready = deps->node->ending() || deps->node->not_ready()
                       || !deps->node->reaches_all_shards();
  guard.lock();
  if (closed_)
    return;
  // One more look follows either state: a snapshot may have ended it, and that shows no rows.
  const auto wake_all = std::exchange(was_unready_, unready) || unready;
  for (const auto& [x, wants_look] : wishes) {
    const auto was_unseen = std::exchange(x->unseen, x->is_in(unseen));
    const auto slept_long = ++x->ticks_since_look >= ticks_without_look_max;
    if (wants_look || wake_all || was_unseen || x->unseen || slept_long)
      wake(x);
  }
  ticking_ = !all_.empty();
  if (ticking_)
    plan_tick(deps);
}

void run_followers::plan_look(const entry_ptr& x, milliseconds pause) {
  x->deps->later(pause, [this, x] { look(x); });
}

void run_followers::wake(const entry_ptr& x) {
  mark_changed(*x);
  if (std::exchange(x->asleep, false))
    plan_look(x, milliseconds{0});
}

void run_followers::mark_changed(entry& x) {
  if (const auto at = std::exchange(x.unchanged, std::nullopt))
    unchanged_.erase(*at);
}

} // namespace tutti::http
