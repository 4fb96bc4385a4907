#pragma once

#include "actors/node/threads/later.hpp"
#include "runtime/engine/messages/address.hpp"

#include <functional>

namespace tutti::actors {

/// Notices that the wall clock was set, or went on while the machine slept. Waits for a time of day
/// are planned as spans, and nobody else tells that such a span is wrong by now.
class clock_watch {
public:
  /// Clocks in milliseconds. `on_set` is called on a thread of its own, a second late; it must
  /// not wait. Slow corrections of a clock are nothing to tell.
  clock_watch(std::function<engine::time_ms()> wall, std::function<engine::time_ms()> steady,
              std::function<void()> on_set);

private:
  void look();

  std::function<engine::time_ms()> wall_;
  std::function<engine::time_ms()> steady_;
  std::function<void()> on_set_;
  engine::time_ms apart_ = 0; ///< the two clocks, when somebody was told last
  later later_;               ///< ends first, since it calls this object
};

} // namespace tutti::actors
