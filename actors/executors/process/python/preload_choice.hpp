#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

/// Decides which of a job's modules its warm parent imports. Importing a library can change other
/// libraries, so a parent has only libraries that the job imports first, in the same order.
namespace tutti::worker {

using module_list = std::vector<std::string>;

/// Without the modules of the standard library whose import has no effect on others.
module_list libraries_in(const module_list& modules);

/// The largest parent that fits: an `idle` one, or else a `known` one. Otherwise a new one, which
/// can also serve the jobs of a known parent that starts with the same libraries.
module_list choose_parent_modules(const module_list& job, const std::vector<module_list>& idle,
                                  const std::vector<module_list>& known);

/// The parent to start if jobs spend too much time on the modules that `parent` lacks.
module_list larger_parent_modules(const module_list& job, const module_list& parent,
                                  const std::vector<module_list>& known);

/// Sums the import time that a further parent of each key would have saved.
class import_costs {
public:
  /// Whether starting that parent pays: one import is slow, or fast ones are frequent.
  bool add(const std::string& parent_key, std::int64_t import_us, std::int64_t now_ms);

private:
  /// A sum decays at a constant rate, so it is kept as the time at which it reaches zero.
  std::map<std::string, std::int64_t> zero_at_ms_;
};

} // namespace tutti::worker
