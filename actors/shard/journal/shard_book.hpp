#pragma once

#include "actors/shard/journal/reports.hpp"
#include "actors/shard/messages/shard_messages.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "storage/journal/shard_write.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace tutti::actors {

/// The post of a shard: letters sent and not confirmed, and how far letters of others were taken.
///
/// Sender: a letter is a row until its receiver confirmed it; the newest row of a receiver stays,
/// since it remembers the number to go on with. Receiver: the highest number taken per sender is a
/// row that commits together with what the letters caused, so that a repeated letter is known.
class shard_book {
public:
  status load(const engine::row_reader& rows);

  // -- sender -------------------------------------------------------------------------------------

  std::uint64_t next_seq(engine::shard_no to) {
    ++unconfirmed_;
    return ++out_[to].last;
  }

  /// The number of letters to all receivers that are not confirmed.
  std::uint64_t unconfirmed() const { return unconfirmed_; }

  /// A letter whose row of `bytes` bytes is in the open batch. It stays in memory until it is sent,
  /// unless much waits for its receiver already.
  void add(engine::shard_no to, wire::numbered_envelope letter, std::size_t bytes);

  /// The rows of letters up to `seq` are committed and applied: these may leave.
  void release(engine::shard_no to, std::uint64_t seq) { out_[to].released = seq; }

  /// The receiver has committed everything up to `seq`.
  void confirm(engine::shard_no to, std::uint64_t seq);

  /// How far the receiver has confirmed; 0 = nothing.
  std::uint64_t confirmed_by(engine::shard_no to) const;

  /// Letters are not confirmed.
  bool waits_for(engine::shard_no to) const;

  /// Rows of confirmed letters go with the next batches, at most `count_max` with this one; they
  /// are no reason for one.
  void write_confirmed(std::vector<storage::row_op>& rows, std::size_t count_max);

  /// Letters that are on their way to one receiver at a time.
  static constexpr std::size_t window_letters = 1000;

  /// Appends the next released letters to `out`, and gives their size; they count as sent. With
  /// those that are not confirmed they fit into `window_bytes`; a larger letter goes alone. Fails
  /// only if the first of them cannot be read.
  result<std::size_t> take_next(engine::shard_no to, std::size_t window_bytes,
                                const engine::row_reader& rows,
                                std::vector<wire::numbered_envelope>& out);

  /// What is not confirmed counts as not sent.
  void rewind(engine::shard_no to);

  std::vector<outbox_report> outboxes() const;

  // -- receiver -----------------------------------------------------------------------------------

  /// Takes a letter if it is the next one of its sender; it will be handled in batch `batch`.
  bool accept(engine::shard_no from, std::uint64_t seq, std::uint64_t batch);

  /// Rows for what was taken since the last batch.
  void write_inbox(std::vector<storage::row_op>& rows);

  /// What batch `batch` and those before it confirm: sender and number.
  std::vector<std::pair<engine::shard_no, std::uint64_t>> committed_inbox(std::uint64_t batch);

  /// The highest number of `from` that is committed here; 0 if none.
  std::uint64_t confirmed_for(engine::shard_no from) const;

private:
  status load_outbox(const engine::row_reader& rows);

  struct sized_letter {
    wire::numbered_envelope letter;
    std::size_t bytes = 0;
  };

  /// Each pair of shards has one, so an empty one must allocate nothing, as a deque would.
  struct outgoing {
    std::uint64_t last = 0;
    std::uint64_t released = 0;
    std::uint64_t confirmed = 0;
    std::uint64_t deleted = 0;   ///< rows up to this one are gone
    std::list<std::size_t> sent; ///< sizes of the letters behind `confirmed` that are on their way
    std::size_t sent_bytes = 0;
    std::list<sized_letter> cached; ///< some of those that are not sent, in order
    std::size_t cached_bytes = 0;
  };

  /// Puts letter `seq` at the front of the cache, from its row if it is not there.
  static status fetch(outgoing& box, engine::shard_no to, std::uint64_t seq,
                      const engine::row_reader& rows);

  struct incoming {
    std::uint64_t taken = 0;
    std::uint64_t committed = 0;
    bool dirty = false;
  };

  /// A batch that is not committed handles letters of a sender.
  struct receipt {
    std::uint64_t batch = 0;
    engine::shard_no from = 0;
    std::uint64_t seq = 0;
  };

  std::map<engine::shard_no, outgoing> out_;
  std::map<engine::shard_no, incoming> in_;
  // These three keep the cost of a batch independent of the number of shards.
  std::set<engine::shard_no> erasable_; ///< receivers that have confirmed letters whose rows stay
  std::vector<engine::shard_no> dirty_; ///< senders whose inbox row is behind
  std::deque<receipt> receipts_;        ///< oldest first
  std::uint64_t unconfirmed_ = 0;
};

/// Visits a table and stops at the first row that `take` refuses with an error.
status read_table(const engine::row_reader& reader, char letter,
                  const std::function<status(std::string_view, std::string_view)>& take);

} // namespace tutti::actors
