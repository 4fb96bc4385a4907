#include "runtime/engine/machine/unique_ids.hpp"

#include "runtime/engine/messages/address.hpp"

#include <algorithm>

namespace tutti::engine {

std::int64_t unique_ids::next() {
  constexpr int low_bits = 20;
  auto low = static_cast<std::int64_t>(stable_hash(around_.make_uuid()) % (1ULL << low_bits));
  last_ = std::max(last_ + 1, (around_.now << low_bits) + low);
  return last_;
}

} // namespace tutti::engine
