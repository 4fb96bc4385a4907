#include "tools/ctl/api/request_pacer.hpp"

#include <algorithm>
#include <thread>

namespace tutti::ctl {

void request_pacer::wait_for_turn() {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds interval_min{10};
  const auto has_waited = clock::now() - last_turn_ >= interval_max_;
  std::this_thread::sleep_until(last_turn_ + interval_);
  interval_ = std::min(has_waited ? interval_min : std::max(interval_min, 2 * interval_),
                       interval_max_);
  last_turn_ = clock::now();
}

} // namespace tutti::ctl
