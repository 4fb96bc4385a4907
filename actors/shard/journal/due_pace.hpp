#pragma once

#include <algorithm>
#include <cstddef>

namespace tutti::actors {

/// So many bytes of uncommitted rows count as one message in the load of the node.
inline constexpr std::size_t bytes_per_message = 4096;

/// How much due work a shard begins at once. Its size shows only when it is done, so a wave starts
/// with one piece, and each piece that is committed makes room for two.
class due_pace {
public:
  /// Keeps the mailbox of a shard short for clients, and leaves budget to the other shards.
  static constexpr std::size_t window_max = 128;

  std::size_t window() const { return window_; }

  /// As how many messages a piece counts until it is committed, for what it is about to cause.
  std::size_t weight() const { return weight_; }

  /// A batch of `bytes` is committed, with the outcomes of `pieces` among others.
  void on_done(std::size_t pieces, std::size_t bytes) {
    if (pieces == 0)
      return;
    window_ = std::min(window_max, window_ + pieces);
    weight_ = std::max(weight_min, bytes / pieces / bytes_per_message);
  }

private:
  static constexpr std::size_t weight_min = 8;

  std::size_t window_ = 1;
  std::size_t weight_ = weight_min;
};

} // namespace tutti::actors
