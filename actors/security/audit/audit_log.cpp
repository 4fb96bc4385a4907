#include "actors/security/audit/audit_log.hpp"

#include "actors/security/authentication/crypto.hpp"
#include "runtime/access/identity.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/audit/search.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>
#include <utility>

namespace tutti::actors {

namespace {

constexpr std::size_t audit_queue_bytes_max = std::size_t{64} << 20U;
constexpr std::size_t audit_batch_bytes_max = std::size_t{256} << 10U;
/// Between batches that are not full, so that a busy node pays few commits for its audit.
constexpr std::chrono::milliseconds audit_pause{50};
constexpr std::chrono::seconds audit_patience{3};
constexpr std::chrono::seconds audit_retry_pause{1};
constexpr std::chrono::seconds audit_gap_pause{10};
/// The pause doubles while a flood lasts, or its gap entries would fill the log.
constexpr std::chrono::seconds audit_gap_pause_max{3600};
constexpr std::chrono::hours audit_eviction_warning_pause{1};
constexpr std::size_t over_budget_users_max = 10;
/// For each user, and for all without a login together: a flood must not push out the history.
constexpr std::int64_t refusals_per_minute_max = 120;
constexpr std::size_t refused_users_max = 1000;

std::size_t audit_entry_bytes(const engine::audit_entry& x) {
  return sizeof(x) + x.user.size() + x.via.size() + x.from.size() + x.path.size() + x.right.size()
         + x.detail.size() + x.credential.size();
}

} // namespace

audit_log::~audit_log() {
  stop();
}

void audit_log::add(engine::audit_entry entry, audit_charge charge, std::function<void()> then) {
  entry.time = deps_.now();
  std::unique_lock guard{lock_};
  if (take(std::move(entry), charge) && then && !delayed_) {
    awaited_ = queued_;
    waiting_.emplace_back(queued_, std::move(then));
    return changed_.notify_all();
  }
  guard.unlock();
  if (then)
    then();
}

/// False if the entry is only counted, or comes too late.
bool audit_log::take(engine::audit_entry entry, audit_charge charge) {
  if (stopping_)
    return false;
  if (!thread_.joinable())
    thread_ = std::thread{[this] { run(); }};
  if (queue_.empty() || std::ssize(queue_) + 1 == engine::audit_batch_max)
    changed_.notify_all();
  const auto before = queued_;
  const auto is_refusal = engine::audit_outcome(entry) == "refused"
                          || (entry.user.empty() && entry.status >= 400);
  const auto admitted = !is_refusal || admits_refusal(entry);
  if (admitted && queue_bytes_ >= audit_queue_bytes_max)
    ++overflowed_;
  else if (admitted && (charge == audit_charge::exempt || fits_budget(entry)))
    enqueue(std::move(entry));
  else if (is_refusal)
    ++surplus_refusals_;
  else
    count_over_budget(entry.user);
  omitted_total_ += queued_ == before ? 1 : 0;
  return queued_ != before;
}

bool audit_log::fits_budget(const engine::audit_entry& entry) {
  // A service can name any number of users. The `via` of a step differs with each instance.
  const auto is_service = !entry.via.empty() && !entry.login.empty()
                          && entry.login != to_string(access::login_method::step_token);
  // Failed requests have a budget of their own, so that they cannot hide the changes of a caller.
  const auto key = (entry.status < 400 ? "done " : "failed ")
                   + (is_service ? entry.via : entry.user);
  return budget_.charge(key, std::ssize(model::encode(entry)), entry.time);
}

void audit_log::count_over_budget(const std::string& user) {
  const auto is_named = over_budget_.size() < over_budget_users_max || over_budget_.contains(user);
  ++over_budget_[is_named ? user : std::string{}];
}

void audit_log::note_evicted(std::int64_t count) {
  evicted_total_ += count;
  const auto now = std::chrono::steady_clock::now();
  if (count == 0 || now < next_eviction_warning_)
    return;
  next_eviction_warning_ = now + audit_eviction_warning_pause;
  log::warning("audit-log-full",
               {{"evicted", std::to_string(evicted_total_)},
                {"why", "the audit log has reached audit-max-bytes, so its oldest entries are "
                        "removed before audit-retention ends; export it or raise the limit"}});
}

bool audit_log::has_gap() const {
  return surplus_refusals_ + overflowed_ != 0 || !over_budget_.empty();
}

void audit_log::release(std::int64_t up_to, std::unique_lock<std::mutex>& guard) {
  while (!waiting_.empty() && waiting_.front().first <= up_to) {
    auto then = std::move(waiting_.front().second);
    waiting_.pop_front();
    guard.unlock();
    std::exchange(then, nullptr)();
    guard.lock();
  }
}

void audit_log::flush() {
  std::unique_lock guard{lock_};
  enqueue_gap();
  const auto wanted = awaited_ = queued_;
  changed_.notify_all();
  changed_.wait_for(guard, audit_patience, [&] { return stopping_ || stored_ >= wanted; });
}

void audit_log::stop() {
  {
    const std::lock_guard guard{lock_};
    if (!std::exchange(stopping_, true) && stored_ < queued_)
      log::warning("audit-entries-lost",
                   {{"count", std::to_string(queued_ - stored_ + overflowed_)}});
  }
  changed_.notify_all();
  if (thread_.joinable())
    thread_.join();
  std::unique_lock guard{lock_};
  release(queued_, guard);
}

bool audit_log::admits_refusal(const engine::audit_entry& entry) {
  if (const auto minute = entry.time / 60'000; std::exchange(minute_, minute) != minute)
    refusals_.clear();
  return refusals_.size() < refused_users_max && ++refusals_[entry.user] <= refusals_per_minute_max;
}

void audit_log::enqueue(engine::audit_entry entry) {
  ++queued_;
  queue_bytes_ += audit_entry_bytes(entry);
  queue_.push_back(std::move(entry));
}

void audit_log::enqueue_gap() {
  if (queue_bytes_ >= audit_queue_bytes_max)
    return;
  const auto note = [&](std::int64_t& count, std::int64_t code, const char* what) {
    if (count != 0)
      enqueue({.time = deps_.now(),
               .method = "GAP",
               .status = code,
               .detail = std::to_string(std::exchange(count, 0)) + what});
  };
  note(surplus_refusals_, 403, " more refusals were only counted");
  note(overflowed_, 503, " entries were lost while the audit log could not be written");
  for (const auto& [user, count] : std::exchange(over_budget_, {}))
    enqueue({.time = deps_.now(),
             .user = user,
             .method = "GAP",
             .status = 429,
             .detail = std::to_string(count)
                       + " more requests were over the audit budget, and were only counted"});
}

void audit_log::run() {
  std::unique_lock guard{lock_};
  auto gap_pause = audit_gap_pause;
  auto gap_due = std::chrono::steady_clock::now() + gap_pause;
  const auto has_work = [&] { return stopping_ || !queue_.empty(); };
  while (!stopping_) {
    changed_.wait(guard, [&] { return has_work() || has_gap(); });
    changed_.wait_until(guard, gap_due, has_work);
    if (const auto now = std::chrono::steady_clock::now(); now >= gap_due) {
      const auto continues = has_gap() && now < gap_due + gap_pause;
      gap_pause = continues ? std::min(2 * gap_pause, audit_gap_pause_max) : audit_gap_pause;
      enqueue_gap();
      gap_due = now + gap_pause;
    }
    if (queue_.empty())
      continue;
    const auto batch = take_batch();
    const auto is_behind = !queue_.empty();
    if (!store(batch, guard))
      return;
    stored_ += std::ssize(batch.entries);
    delayed_ = false;
    changed_.notify_all();
    release(stored_, guard);
    changed_.wait_for(guard, audit_pause, [&] {
      return stopping_ || is_behind || awaited_ > stored_
             || std::ssize(queue_) >= engine::audit_batch_max;
    });
  }
}

engine::append_audit audit_log::take_batch() {
  engine::append_audit out{
    deps_.node, auth::random_hex(8), {}, deps_.retention_ms, deps_.max_bytes};
  std::size_t bytes = 0;
  while (!queue_.empty() && std::ssize(out.entries) < engine::audit_batch_max
         && bytes < audit_batch_bytes_max) {
    bytes += audit_entry_bytes(queue_.front());
    out.entries.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  queue_bytes_ -= bytes;
  return out;
}

/// Repeats until the batch is stored. False if the log stops first.
bool audit_log::store(const engine::append_audit& batch, std::unique_lock<std::mutex>& guard) {
  for (auto is_first = true; !stopping_; is_first = false) {
    answer_.reset();
    guard.unlock();
    deps_.store(batch, [weak = weak_from_this()](result<std::int64_t> done) {
      if (const auto self = weak.lock()) {
        const std::lock_guard held{self->lock_};
        self->answer_ = std::move(done);
        self->changed_.notify_all();
      }
    });
    guard.lock();
    const auto has_answer = [&] { return stopping_ || answer_.has_value(); };
    if (!changed_.wait_for(guard, audit_patience, has_answer) || (answer_ && !*answer_)) {
      delayed_ = true;
      release(queued_, guard);
      changed_.wait(guard, has_answer);
    }
    if (answer_ && answer_->has_value()) {
      note_evicted(**answer_);
      return true;
    }
    if (answer_ && is_first)
      log::warning("audit-delayed", {{"why", answer_->error().message}});
    changed_.wait_for(guard, audit_retry_pause, [&] { return stopping_; });
  }
  return false;
}

} // namespace tutti::actors
