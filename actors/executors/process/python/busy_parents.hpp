#pragma once

#include "actors/executors/process/python/preload_choice.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace tutti::worker {

/// A job that has run for longer is unlikely to finish before an import would.
inline constexpr std::int64_t parent_wait_max_ms = 300;

/// Decides whether a job waits for a busy parent that has its libraries, instead of importing them
/// below another supervisor. Jobs that keep waiting get that further parent.
class busy_parents {
public:
  /// `branches` is joined by `with_module_list`. Returns the number for `remove`, which is not 0.
  std::uint64_t add(std::string key, module_list branches, std::int64_t now_ms);

  void remove(std::uint64_t number) { parents_.erase(number); }

  struct waiting_job {
    std::int64_t since_ms = 0;
    std::int64_t checked_ms = 0;
  };

  /// `idle_count` is the `imported_count` of the best idle parent, if there is one.
  bool should_wait(waiting_job& job, const std::string& key, const module_list& libraries,
                   std::optional<std::size_t> idle_count, std::int64_t now_ms);

private:
  struct parent {
    std::string key;
    module_list branches;
    std::int64_t since_ms = 0;
  };

  std::map<std::uint64_t, parent> parents_;
  std::uint64_t last_number_ = 0;
  /// The jobs with the same libraries can wait for a tenth of one slot's time.
  lost_times waits_{100};
};

} // namespace tutti::worker
