#pragma once

#include "actors/executors/process/job.hpp"
#include "actors/executors/process/unique_fd.hpp"
#include "runtime/base/error.hpp"

#include <set>
#include <string>
#include <vector>

namespace tutti::worker {

/// The control groups that bound one job: one of cgroup v2, or one for each controller of v1.
class job_cgroups {
public:
  job_cgroups(std::vector<cgroup_limit> limits, const std::string& step_uuid)
    : limits_(std::move(limits)),
      name_("/tutti-" + step_uuid + "/") {}

  /// Makes the groups. A process joins them by writing `0` to each of the descriptors.
  result<std::vector<unique_fd>> create() const;

  /// The directories of the groups that exist, without symbolic links.
  std::set<std::string> directories() const;

  /// cgroup v1 kills only one process of a job that is over its memory. Gives a descriptor that is
  /// readable shortly before it may do so; none if the job has no such group.
  unique_fd watch_memory() const;

  /// Whether the kernel has killed a process of the job for memory.
  bool has_memory_kill() const;

  /// Says in the result which limit the job ran into, if any.
  void explain(job_result& ended) const;

  /// Waits a moment for processes that are just dying.
  void remove() const;

private:
  std::vector<cgroup_limit> limits_;
  std::string name_;
};

/// The memory cgroup of this process, in a container that runs one step. With cgroup v1, or without
/// `memory.oom.group`, the kernel kills only one process there, and a script can still exit with 0.
class container_memory {
public:
  /// `root` holds `proc` and `sys`.
  explicit container_memory(const std::string& root = {});

  /// Fails a job that has ended by itself if a process was killed since this object was made.
  void explain(job_result& ended) const;

private:
  std::string events_file_; ///< empty if there is none
  std::int64_t earlier_kills_;
};

} // namespace tutti::worker
