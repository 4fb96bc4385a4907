// For LD_PRELOAD: sets the system clock of a C++ program back by $CLOCK_BACK_SECONDS.
// libfaketime does not work with the server's jemalloc.

#include <chrono>
#include <cstdlib>
#include <ctime>

std::chrono::system_clock::time_point std::chrono::system_clock::now() noexcept {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): read once, at the start
  static const char* const setting = std::getenv("CLOCK_BACK_SECONDS");
  static const seconds offset{setting != nullptr ? std::strtoll(setting, nullptr, 10) : 0};
  timespec real{};
  clock_gettime(CLOCK_REALTIME, &real);
  return time_point{seconds{real.tv_sec} + nanoseconds{real.tv_nsec} - offset};
}
