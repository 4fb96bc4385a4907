#pragma once

#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/outcome.hpp"

#include <cstdint>

namespace tutti::jobs {

/// To start a job, from whoever led the shard of its step in that term. Sent between nodes: append
/// members only.
struct launch_order {
  engine::entity_id step;
  engine::launch_job job;
  std::uint64_t term = 0;
  engine::time_ms queue_time = 0; ///< when it began to wait at this node; not sent

  template <class self = launch_order>
  static constexpr auto fields() {
    return field_list(model::field(1, "step", &self::step), model::field(2, "job", &self::job),
                      model::field(3, "term", &self::term));
  }
};

} // namespace tutti::jobs
