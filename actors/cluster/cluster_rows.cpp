#include "actors/cluster/cluster_rows.hpp"

#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <chrono>
#include <future>

namespace tutti::actors {

namespace {

constexpr auto log_patience = std::chrono::milliseconds{5'000};
constexpr auto peer_patience = std::chrono::milliseconds{5'000};
/// Of reads for other nodes; they ask again.
constexpr auto served_patience = std::chrono::milliseconds{500};
/// Of who takes an older answer.
constexpr auto stale_patience = std::chrono::milliseconds{300};
/// An answer that comes so soon keeps nobody waiting.
constexpr auto moment = std::chrono::milliseconds{50};
constexpr std::size_t patient_max = request_threads_in_cluster / 2;
constexpr std::size_t page_bytes = std::size_t{1} << 20U;

// -- words ----------------------------------------------------------------------------------------

struct row_carried {
  std::string key;
  std::string value;

  template <class self = row_carried>
  static constexpr auto fields() {
    return field_list(model::field(1, "key", &self::key), model::field(2, "value", &self::value));
  }
};

struct rows_asked {
  std::uint64_t number = 0;
  engine::shard_no shard = 0;
  std::string from;
  std::string to;
  bool single = false;
  bool backwards = false;
  std::uint64_t rows_max = 0;

  template <class self = rows_asked>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "shard", &self::shard), model::field(3, "from", &self::from),
                      model::field(4, "to", &self::to), model::field(5, "single", &self::single),
                      model::field(6, "backwards", &self::backwards),
                      model::field(270, "rows_max", &self::rows_max));
  }
};

struct rows_answered {
  std::uint64_t number = 0;
  std::vector<row_carried> rows;
  bool more = false;
  std::optional<error_carried> bad;

  template <class self = rows_answered>
  static constexpr auto fields() {
    return field_list(model::field(1, "number", &self::number),
                      model::field(2, "rows", &self::rows), model::field(3, "more", &self::more),
                      model::field(4, "bad", &self::bad));
  }
};

// -- sessions -------------------------------------------------------------------------------------

struct session {
  int depth = 0;
  std::map<engine::shard_no, bool> passed;
  std::shared_ptr<std::atomic<std::int64_t>> age_ms; ///< null: nothing may be old
};

session& of_thread() {
  thread_local session one;
  return one;
}

std::int64_t steady_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
           std::chrono::steady_clock::now().time_since_epoch())
    .count();
}

error no_leader(engine::shard_no shard) {
  return {ec::unavailable,
          "shard " + std::to_string(shard) + " has no leader that this node can reach; try again"};
}

} // namespace

struct cluster_rows::served {
  cluster::node_no from = 0;
  std::uint64_t number = 0;
  engine::shard_no shard = 0;
  range keys;
};

struct cluster_rows::question {
  cluster::node_no node = 0;
  std::promise<result<page>> answer;
};

// -- reader ---------------------------------------------------------------------------------------

class cluster_rows::reader final : public engine::row_reader {
public:
  reader(cluster_rows& of, engine::shard_no shard) : of_(of), shard_(shard) {}

  result<std::optional<std::string>> get(std::string_view key) const override {
    auto here = of_.pass(shard_);
    if (!here)
      return here.error();
    if (*here)
      return of_.store().get(shard_, key);
    auto got = of_.fetch(shard_, {std::string{key}, {}, true, false});
    if (!got)
      return got.error();
    if (got->rows.empty())
      return std::optional<std::string>{};
    return std::optional{std::move(got->rows.front().second)};
  }

  status scan(std::string_view from, std::string_view to,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    auto here = of_.pass(shard_);
    if (!here)
      return here.error();
    return *here ? of_.store().scan(shard_, from, to, visit) : pages({from, to, false}, visit);
  }

  status
  scan_back(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    auto here = of_.pass(shard_);
    if (!here)
      return here.error();
    return *here ? of_.store().scan_back(shard_, from, to, visit) : pages({from, to, true}, visit);
  }

private:
  struct stretch {
    std::string_view from;
    std::string_view to;
    bool backwards;
  };

  status pages(stretch what,
               const std::function<bool(std::string_view, std::string_view)>& visit) const {
    range left{std::string{what.from}, std::string{what.to}, false, what.backwards};
    // Most scans stop after a few rows.
    constexpr std::uint64_t first_page_rows = 64;
    constexpr std::uint64_t page_rows_max = 65'536;
    for (left.rows_max = first_page_rows;;
         left.rows_max = std::min(32 * left.rows_max, page_rows_max)) {
      auto got = of_.fetch(shard_, left);
      if (!got)
        return got.error();
      for (auto& [key, value] : got->rows)
        if (!visit(key, value))
          return unit{};
      if (!got->more || got->rows.empty())
        return unit{};
      if (what.backwards)
        left.to = got->rows.back().first;
      else
        left.from = got->rows.back().first + '\0';
    }
  }

  cluster_rows& of_;
  engine::shard_no shard_;
};

// -- life -----------------------------------------------------------------------------------------

cluster_rows::cluster_rows(std::shared_ptr<const storage::read_view> store,
                           std::shared_ptr<node_links> links, wire::log_actor log,
                           engine::shard_no shards)
  : store_(std::move(store)),
    links_(std::move(links)),
    log_(std::move(log)),
    fresh_(shards),
    missing_until_(std::make_shared<std::vector<std::atomic<std::int64_t>>>(shards)),
    peer_reads_(served_patience),
    batches_(*this, *links_, peer_reads_) {
  for (engine::shard_no shard = 0; shard < shards; ++shard)
    readers_.push_back(std::make_unique<reader>(*this, shard));
}

cluster_rows::~cluster_rows() {
  stop();
}

void cluster_rows::stop() {
  std::map<std::uint64_t, std::shared_ptr<question>> open;
  {
    const std::lock_guard guard{lock_};
    stopping_ = true;
    open.swap(questions_);
  }
  for (auto& [number, x] : open)
    x->answer.set_value(error{ec::unavailable, "this node is shutting down"});
  batches_.on_down(0);
  peer_reads_.stop();
  const std::lock_guard guard{lock_};
  log_ = nullptr;
}

void cluster_rows::begin_session(std::shared_ptr<std::atomic<std::int64_t>> age_ms) {
  auto& mine = of_thread();
  if (mine.depth++ != 0)
    return;
  mine.passed.clear();
  mine.age_ms = std::move(age_ms);
}

void cluster_rows::end_session() {
  --of_thread().depth;
}

const engine::row_reader& cluster_rows::rows(engine::shard_no shard) const {
  return *readers_.at(shard);
}

// -- the newest rows ------------------------------------------------------------------------------

result<bool> cluster_rows::pass(engine::shard_no shard) {
  auto& mine = of_thread();
  if (mine.depth == 0)
    return wait_at_log(shard, log_patience);
  if (auto known = mine.passed.find(shard); known != mine.passed.end())
    return known->second;
  auto here = mine.age_ms ? pass_as_it_is(shard) : wait_at_log(shard, log_patience);
  if (here)
    mine.passed.emplace(shard, *here);
  return here;
}

result<bool> cluster_rows::pass_as_it_is(engine::shard_no shard) {
  auto here = wait_at_log(shard, stale_patience);
  if (!here && here.error().code == ec::unavailable && accept_stale(shard))
    return true;
  return here;
}

bool cluster_rows::accept_stale(engine::shard_no shard) {
  const auto& age_ms = of_thread().age_ms;
  if (!age_ms)
    return false;
  const std::lock_guard guard{lock_};
  const auto complete = look(shard).complete_at;
  // Before this node hears of a leader nobody knows how old its copy is.
  if (complete == 0)
    return false;
  *age_ms = std::max(age_ms->load(), steady_ms() - complete);
  return true;
}

void cluster_rows::keep_local(engine::shard_no shard) {
  of_thread().passed[shard] = true;
}

bool cluster_rows::was_missing(engine::shard_no shard) const {
  return (*missing_until_)[shard] > steady_ms();
}

void cluster_rows::set_missing(engine::shard_no shard, bool missing) {
  constexpr std::int64_t memory_ms = 60'000;
  (*missing_until_)[shard] = missing ? steady_ms() + memory_ms : 0;
}

bool cluster_rows::is_stopping() {
  const std::lock_guard guard{lock_};
  return stopping_;
}

cluster_rows::freshness& cluster_rows::look(engine::shard_no shard) {
  auto& known = fresh_[shard];
  const auto at = store_->position(shard);
  if (!at || at->applied == 0)
    known = {}; // There is no copy here, or no more.
  else if (known.told_at > known.complete_at && at->applied >= known.told)
    known.complete_at = known.told_at;
  return known;
}

void cluster_rows::on_applied(engine::shard_no shard, std::uint64_t applied,
                              std::chrono::milliseconds ago) {
  const std::lock_guard guard{lock_};
  auto& known = look(shard);
  known.told = applied;
  known.told_at = steady_ms() - ago.count();
}

/// Like `wait_for`, but says no at once when too many wait already.
template <class Future>
bool cluster_rows::wait(Future& what, std::chrono::milliseconds patience) {
  if (what.wait_for(moment) == std::future_status::ready)
    return true;
  if (!begin_long_wait())
    return false;
  const auto came = what.wait_for(patience - moment) == std::future_status::ready;
  end_long_wait();
  return came;
}

bool cluster_rows::begin_long_wait() {
  const std::lock_guard guard{lock_};
  if (patient_ >= patient_max)
    return false;
  ++patient_;
  return true;
}

void cluster_rows::end_long_wait() {
  const std::lock_guard guard{lock_};
  --patient_;
}

void cluster_rows::start_barrier(engine::shard_no shard, peer_read_queue::callback done) {
  const std::lock_guard guard{lock_};
  if (log_)
    caf::anon_send(log_, wire::read_barrier{shard, std::move(done)});
}

std::future<result<bool>> cluster_rows::start_barrier(engine::shard_no shard) {
  auto promise = std::make_shared<std::promise<result<bool>>>();
  auto future = promise->get_future();
  // The log must be the last to hold the promise, so that its end is noticed.
  start_barrier(shard, [promise = std::move(promise), missing = missing_until_,
                        shard](result<bool> is_local) {
    if (is_local && *is_local)
      (*missing)[shard] = 0;
    promise->set_value(std::move(is_local));
  });
  return future;
}

result<bool> cluster_rows::result_of(std::future<result<bool>>& barrier) {
  try {
    return barrier.get();
  } catch (const std::future_error&) {
    return error{ec::unavailable, "this node is shutting down"};
  }
}

result<bool> cluster_rows::wait_at_log(engine::shard_no shard, std::chrono::milliseconds patience) {
  const auto asked_at = steady_ms();
  auto barrier = start_barrier(shard);
  if (!wait(barrier, patience))
    return no_leader(shard);
  auto here = result_of(barrier);
  if (here && *here) {
    const std::lock_guard guard{lock_};
    fresh_[shard].complete_at = std::max(fresh_[shard].complete_at, asked_at);
  }
  return here;
}

// -- rows of others -------------------------------------------------------------------------------

result<cluster_rows::page> cluster_rows::fetch(engine::shard_no shard, const range& what) {
  auto asked = std::make_shared<question>();
  asked->node = links_->elsewhere(shard);
  if (asked->node == 0)
    return no_leader(shard);
  std::uint64_t number = 0;
  {
    const std::lock_guard guard{lock_};
    if (stopping_)
      return error{ec::unavailable, "this node is shutting down"};
    number = ++last_question_;
    questions_.emplace(number, asked);
  }
  auto later = asked->answer.get_future();
  auto sent = links_->send(asked->node, link::lane::normal, kind_of(shard_word::rows_wanted),
                           model::encode(rows_asked{number, shard, what.from, what.to, what.single,
                                                    what.backwards, what.rows_max}));
  auto came = sent && wait(later, peer_patience);
  {
    const std::lock_guard guard{lock_};
    questions_.erase(number);
  }
  // The answer may have come between the wait and the erasure.
  if (came || later.wait_for(std::chrono::seconds{0}) == std::future_status::ready)
    return later.get();
  return error{ec::unavailable, "node " + std::to_string(asked->node) + ", which leads shard "
                                  + std::to_string(shard) + ", does not answer; try again"};
}

void cluster_rows::on_down(cluster::node_no node) {
  batches_.on_down(node);
  std::vector<std::shared_ptr<question>> lost;
  {
    const std::lock_guard guard{lock_};
    for (auto i = questions_.begin(); i != questions_.end();)
      if (i->second->node == node) {
        lost.push_back(i->second);
        i = questions_.erase(i);
      } else
        ++i;
  }
  for (auto& x : lost)
    x->answer.set_value(error{ec::unavailable, "node " + std::to_string(node)
                                                 + " does not answer any more; try again"});
}

void cluster_rows::on_frame(cluster::node_no from, link::frame_kind kind,
                            std::string_view payload) {
  if (kind == kind_of(shard_word::rows_wanted)) {
    serve(from, payload);
    return;
  }
  if (kind == kind_of(shard_word::batch_request))
    return batches_.on_request(from, payload);
  if (kind == kind_of(shard_word::batch_response))
    return batches_.on_response(from, payload);
  if (kind != kind_of(shard_word::rows_read))
    return;
  auto read = model::decode<rows_answered>(payload);
  if (!read) {
    log::warning("frame-not-readable", {{"what", "rows"}, {"why", read.error().message}});
    return;
  }
  std::shared_ptr<question> asked;
  {
    const std::lock_guard guard{lock_};
    auto i = questions_.find(read->number);
    if (i == questions_.end() || i->second->node != from)
      return;
    asked = i->second;
    questions_.erase(i);
  }
  if (read->bad) {
    asked->answer.set_value(error_of(std::move(*read->bad)));
    return;
  }
  page out;
  out.more = read->more;
  for (auto& x : read->rows)
    out.rows.emplace_back(std::move(x.key), std::move(x.value));
  asked->answer.set_value(std::move(out));
}

void cluster_rows::serve(cluster::node_no from, std::string_view payload) {
  auto read = model::decode<rows_asked>(payload);
  if (!read || read->shard >= readers_.size())
    return;
  const served what{from,
                    read->number,
                    read->shard,
                    {std::move(read->from), std::move(read->to), read->single, read->backwards,
                     read->rows_max}};
  auto done = peer_reads_.add(what.shard, [this, what](const result<bool>& x) { answer(what, x); });
  if (!done) {
    answer(what, done.error());
    return;
  }
  start_barrier(what.shard, std::move(*done));
}

void cluster_rows::answer(const served& what, result<bool> here) {
  rows_answered out;
  out.number = what.number;
  if (here && !*here)
    here = error{ec::unavailable, "the shard has moved; try again"};
  status ok{unit{}};
  std::size_t bytes = 0;
  auto take = [&](std::string_view key, std::string_view value) {
    if (bytes >= page_bytes || (what.keys.rows_max != 0 && out.rows.size() >= what.keys.rows_max)) {
      out.more = true;
      return false;
    }
    bytes += key.size() + value.size();
    out.rows.push_back({std::string{key}, std::string{value}});
    return true;
  };
  if (!here)
    ok = here.error();
  else if (what.keys.single) {
    auto value = store_->get(what.shard, what.keys.from);
    if (!value)
      ok = value.error();
    else if (*value)
      take(what.keys.from, **value);
  } else if (what.keys.backwards)
    ok = store_->scan_back(what.shard, what.keys.from, what.keys.to, take);
  else
    ok = store_->scan(what.shard, what.keys.from, what.keys.to, take);
  if (!ok) {
    out.rows.clear();
    out.bad = carried(ok.error());
  }
  links_->send(what.from, link::lane::normal, kind_of(shard_word::rows_read), model::encode(out));
}

} // namespace tutti::actors
