#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <cstdint>

namespace tutti::engine {

/// Numbers for `params.nextUniqueId()` (spec 02 §8): no two are the same in the cluster, and later
/// ones are higher as far as the clocks of the nodes agree. The surroundings must outlive it.
class unique_ids {
public:
  explicit unique_ids(const surroundings& around) : around_(around) {}

  std::int64_t next();

private:
  const surroundings& around_;
  std::int64_t last_ = 0;
};

} // namespace tutti::engine
