#pragma once

#include "actors/cluster/node_links.hpp"
#include "actors/cluster/peer_read_queue.hpp"
#include "actors/cluster/reads/batch_exchange.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "storage/journal/node_store.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::actors {

/// Threads that requests are served on in a cluster.
inline constexpr std::size_t request_threads_in_cluster = 8;

/// Reads of a node in a cluster: no older than what was committed when the read began, wherever the
/// shard is led. A shard of which this node has no copy is read at its leader.
///
/// Its functions wait, so they are for threads of the API only. Half of those threads at most wait
/// for shards that do not answer at once; who comes then is told to try again. Other bounds: reads
/// that wait at the log (`readers_max` there), pages of 1 MiB between nodes, questions of other
/// nodes (`peer_read_queue`).
class cluster_rows : public std::enable_shared_from_this<cluster_rows> {
public:
  cluster_rows(std::shared_ptr<const storage::read_view> store, std::shared_ptr<node_links> links,
               wire::log_actor log, engine::shard_no shards);
  ~cluster_rows();

  /// Ends its thread; reads fail from now on.
  void stop();

  /// What is read from here on in this thread has to be as new as now; a shard is asked for that
  /// once. Without it every single read asks. With an age, a copy here is read as it is while a
  /// shard has no leader that answers; the age becomes how many ms ago it was as new as could be.
  void begin_session(std::shared_ptr<std::atomic<std::int64_t>> age_ms = nullptr);
  void end_session();

  const engine::row_reader& rows(engine::shard_no shard) const;

  /// Frames of kinds `rows_wanted`, `rows_read`, `batch_request` and `batch_response`. Does not
  /// wait.
  void on_frame(cluster::node_no from, link::frame_kind kind, std::string_view payload);

  /// See `link_targets`. Does not wait.
  void on_applied(engine::shard_no shard, std::uint64_t applied, std::chrono::milliseconds ago);

  /// Who waits for this node hears it.
  void on_down(cluster::node_no node);

  struct range {
    std::string from;
    std::string to; ///< empty with `single`
    bool single = false;
    bool backwards = false;
    std::uint64_t rows_max = 0; ///< 0: as many as fit into a page
  };

  struct page {
    std::vector<std::pair<std::string, std::string>> rows;
    bool more = false;
  };

  /// Whether the rows of this node may be read; waits until they are new enough.
  result<bool> pass(engine::shard_no shard);

  /// A page of rows of a shard that is not here.
  result<page> fetch(engine::shard_no shard, const range& what);

  const storage::read_view& store() const { return *store_; }

  // -- for batches (reads/batch_fetch.hpp) --------------------------------------------------------

  engine::shard_no shards() const { return static_cast<engine::shard_no>(readers_.size()); }

  node_links& links() { return *links_; }

  batch_exchange& batches() { return batches_; }

  /// Calls `done` with what `pass` would return, unless the node stops first. Does not wait.
  void start_barrier(engine::shard_no shard, peer_read_queue::callback done);
  std::future<result<bool>> start_barrier(engine::shard_no shard);
  static result<bool> result_of(std::future<result<bool>>& barrier);

  /// Whether the session allows old rows and this node has some; records their age if so.
  bool accept_stale(engine::shard_no shard);

  /// For the rest of the session, the shard is read from this node's replica.
  void keep_local(engine::shard_no shard);

  /// Whether a batch has recently given up on the shard, and no read has succeeded since.
  bool was_missing(engine::shard_no shard) const;
  void set_missing(engine::shard_no shard, bool missing);

  /// False if too many threads wait already. Otherwise `end_long_wait` must follow.
  bool begin_long_wait();
  void end_long_wait();

  bool is_stopping();

private:
  class reader;
  struct question;

  struct served;

  void serve(cluster::node_no from, std::string_view payload);
  void answer(const served& what, result<bool> here);
  result<bool> wait_at_log(engine::shard_no shard, std::chrono::milliseconds patience);
  result<bool> pass_as_it_is(engine::shard_no shard);

  template <class Future>
  bool wait(Future& what, std::chrono::milliseconds patience);

  std::shared_ptr<const storage::read_view> store_;
  std::shared_ptr<node_links> links_;
  wire::log_actor log_;
  std::vector<std::unique_ptr<reader>> readers_;

  /// How new the copy of a shard is here. Times are steady ms; 0: not known.
  struct freshness {
    std::int64_t complete_at = 0; ///< when it had all that was committed
    std::uint64_t told = 0;       ///< what its leader had applied last
    std::int64_t told_at = 0;
  };

  /// With what was told if the copy has it by now. Needs the lock.
  freshness& look(engine::shard_no shard);

  std::mutex lock_;
  std::vector<freshness> fresh_;
  std::map<std::uint64_t, std::shared_ptr<question>> questions_;
  std::uint64_t last_question_ = 0;
  std::size_t patient_ = 0; ///< who waits longer than a moment
  bool stopping_ = false;
  /// Steady ms until which each shard counts as missing. Late read barriers share it.
  std::shared_ptr<std::vector<std::atomic<std::int64_t>>> missing_until_;
  peer_read_queue peer_reads_;
  batch_exchange batches_;
};

/// A session for the time of a call.
class read_session {
public:
  explicit read_session(cluster_rows* of,
                        std::shared_ptr<std::atomic<std::int64_t>> age_ms = nullptr)
    : of_(of) {
    if (of_)
      of_->begin_session(std::move(age_ms));
  }

  read_session(const read_session&) = delete;
  read_session& operator=(const read_session&) = delete;

  ~read_session() {
    if (of_)
      of_->end_session();
  }

private:
  cluster_rows* of_;
};

} // namespace tutti::actors
