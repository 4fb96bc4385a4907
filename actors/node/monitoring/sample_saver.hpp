#pragma once

#include "actors/node/node.hpp"
#include "actors/node/threads/later.hpp"

#include <future>

namespace tutti::actors {

/// Stores what the node's activity meter has counted, every ten seconds. An idle node writes
/// nothing. What could not be stored is offered again the next time.
class sample_saver {
public:
  explicit sample_saver(node& of);

  /// Stores the rest before the node ends; waits a second at most.
  void flush();

private:
  void tick(unsigned count);
  std::future<void> save();

  node& node_;
  later later_;
};

} // namespace tutti::actors
