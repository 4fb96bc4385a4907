#include "runtime/base/log.hpp"

#include <atomic>

namespace tutti::log {

namespace {

sink current = nullptr;
std::atomic<level> least_level{level::info};

} // namespace

void set_sink(sink where, level least) {
  current = where;
  least_level = least;
}

level exchange_level(level least) {
  return least_level.exchange(least);
}

void always(std::string_view event, fields what) {
  if (current)
    current(level::info, event, what);
}

bool enabled(level at) {
  return current && at >= least_level;
}

void write(level at, std::string_view event, fields what) {
  if (current && at >= least_level)
    current(at, event, what);
}

} // namespace tutti::log
