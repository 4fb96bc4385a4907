#pragma once

#include "actors/executors/process/python/preload_choice.hpp"
#include "actors/executors/process/step_files.hpp"
#include "actors/executors/process/unique_fd.hpp"

#include <cstdint>
#include <memory>
#include <vector>

namespace tutti::step {

/// The warm parents of a supervisor: the root, and the branches below it.
class parent_tree {
public:
  struct parent {
    /// The parent exits when this is closed.
    worker::unique_fd channel{};
    /// Without the memory that a branch shares with its ancestors.
    std::int64_t bytes = 0;
  };

  /// Several entries have the same parent if its libraries import those of the longer entries.
  struct entry {
    worker::module_list modules{};
    std::shared_ptr<parent> process{};
  };

  /// The modules of the parents that `order` needs, ancestors first. The last one forks the job.
  std::vector<worker::module_list> plan(const worker::step_order& order);

  /// The entry with the longest prefix of `modules`. Marks it and its ancestors as used.
  /// @pre `modules` starts with those of the root
  entry use_nearest(const worker::module_list& modules);

  /// Removes the least recently used branches if there are too many.
  void add(entry added);

  std::int64_t bytes() const;

private:
  std::vector<const parent*> processes() const;

  std::vector<entry> entries_; ///< least recently used first, and so before their ancestors
  worker::module_list last_job_;
  std::int64_t repeat_count_ = 0;
};

} // namespace tutti::step
