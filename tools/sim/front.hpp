#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "storage/journal/node_store.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace tutti::sim {

using engine::shard_no;
using engine::time_ms;

/// What a client waits before it repeats what failed.
inline constexpr std::int64_t pause_ms = 500;

/// What clients see of the program under test.
class front {
public:
  front() = default;
  front(const front&) = delete;
  front& operator=(const front&) = delete;
  virtual ~front() = default;

  /// `done` is called exactly once, with an error if nobody answers any more.
  virtual void ask(engine::entity_id to, engine::message_ptr what,
                   std::function<void(result<engine::answer>)> done)
    = 0;

  /// Sends a message that has no response, as a node does. It may be lost.
  virtual void tell(const engine::entity_id& to, engine::message_ptr what) = 0;

  /// The newest applied rows of all shards. The reference stays valid across crashes.
  virtual const storage::read_view& rows() const = 0;

  virtual time_ms now() const = 0;

  virtual std::string make_uuid() = 0;

  /// Whether the clocks of all nodes have always shown `now()`.
  virtual bool clocks_agree() const = 0;

  /// Plans a fault for one of the next few messages. False if this world has no random faults.
  virtual bool inject_fault_soon() = 0;
};

} // namespace tutti::sim
