#pragma once

#include "actors/executors/process/job.hpp"
#include "actors/executors/process/run_folder.hpp"

#include <cstdint>
#include <string>

namespace tutti::step {

/// The file to which a job appends the values that it wants masked. The supervisor checks it
/// between reading and storing each piece of output, so the job does not wait for a confirmation.
class mask_file {
public:
  /// @pre both outlive this object
  mask_file(const worker::run_folder& folder, worker::job_secrets& secrets)
    : folder_(folder),
      secrets_(secrets) {}

  /// Adds the new values to the secrets, and returns whether there were any.
  bool poll();

  /// Not empty: some value cannot be masked, so nothing more from the job may be stored.
  const std::string& failure() const { return failure_; }

  void remove() const;

private:
  void add(std::string_view line);

  const worker::run_folder& folder_;
  worker::job_secrets& secrets_;
  std::string content_; ///< when it was last read
  std::string failure_;
  std::size_t value_count_ = 0;
  std::size_t value_bytes_ = 0;
  bool exists_ = false;
};

} // namespace tutti::step
