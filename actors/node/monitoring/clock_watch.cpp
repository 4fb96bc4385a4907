#include "actors/node/monitoring/clock_watch.hpp"

#include <chrono>
#include <cstdlib>
#include <utility>

namespace tutti::actors {

namespace {

constexpr auto pause = std::chrono::milliseconds{1'000};

/// Less than anybody notices of a timer.
constexpr engine::time_ms tolerance_ms = 250;

} // namespace

clock_watch::clock_watch(std::function<engine::time_ms()> wall,
                         std::function<engine::time_ms()> steady, std::function<void()> on_set)
  : wall_(std::move(wall)),
    steady_(std::move(steady)),
    on_set_(std::move(on_set)),
    apart_(wall_() - steady_()) {
  later_(pause, [this] { look(); });
}

void clock_watch::look() {
  const auto apart = wall_() - steady_();
  if (std::abs(apart - apart_) > tolerance_ms) {
    apart_ = apart;
    on_set_();
  }
  later_(pause, [this] { look(); });
}

} // namespace tutti::actors
