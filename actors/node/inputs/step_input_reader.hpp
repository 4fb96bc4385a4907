#pragma once

#include "actors/node/threads/call_pool.hpp"
#include "runtime/engine/messages/message.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <unordered_set>

namespace tutti::actors {

class node;

/// Carries out `read_cache_inputs` and `read_list_bytes` on threads of its own, because it may read
/// blobs and the shards of other nodes. The threads start with the first request. A step repeats a
/// request without a response.
class step_input_reader {
public:
  using sender = std::function<void(const engine::entity_id&, engine::message_ptr)>;

  /// @pre `owner` outlives the call of `stop`
  step_input_reader(const node& owner, std::string python, sender send)
    : owner_(owner),
      python_(std::move(python)),
      send_(std::move(send)) {}

  /// Does not block. Any thread.
  void request(const engine::entity_id& step, const engine::read_cache_inputs& inputs);
  void request(const engine::entity_id& step, const engine::read_list_bytes& range);

  /// Waits for the reads that have started.
  void stop();

private:
  void enqueue(const engine::entity_id& step, std::function<void()> task);
  void read(const engine::entity_id& step, const engine::read_cache_inputs& inputs);
  void read(const engine::entity_id& step, const engine::read_list_bytes& range);

  const node& owner_;
  std::string python_;
  sender send_;
  std::mutex mutex_;
  std::unordered_set<engine::entity_id, engine::entity_hash> queued_;
  bool stopping_ = false;
  std::optional<call_pool> pool_;
};

} // namespace tutti::actors
