#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/model/blob.hpp"
#include "storage/journal/shard_write.hpp"

#include <optional>
#include <span>
#include <vector>

/// What backups need to know about the meaning of rows.
namespace tutti::backup {

/// The members, join tokens and certificate authority. A restored node starts without them.
bool is_membership_row(std::string_view key);

/// The blob that a row refers to, if its bytes are in the object store.
std::optional<model::blob_ref> object_of_row(const storage::row_op& row);

/// How far one shard is in its exchange of messages with each other shard.
struct message_counters {
  explicit message_counters(engine::shard_no shards)
    : sent(shards),
      erased(shards),
      received(shards) {}

  /// Takes the rows of a shard in key order, and then its changes in log order.
  void observe(const storage::row_op& row);

  /// Takes the counters of another state of the same shard; the later state counts.
  void merge(const message_counters& other);

  std::vector<std::uint64_t> sent;
  /// Messages up to this number were acknowledged, and can no longer be sent again.
  std::vector<std::uint64_t> erased;
  std::vector<std::uint64_t> received;
};

/// A shard whose state is later than that of `shard` in a way that matters: it has a message that
/// `shard` has not sent, or has erased one that `shard` has not received. The states of all shards
/// are consistent if no shard has such a peer.
std::optional<engine::shard_no> find_later_peer(std::span<const message_counters> shards,
                                                engine::shard_no shard);

/// Describes the first inconsistency; empty if there is none.
std::string describe_inconsistency(std::span<const message_counters> shards);

} // namespace tutti::backup
