#pragma once

#include "actors/executors/process/job.hpp"
#include "actors/executors/process/run_folder.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace tutti::step {

/// Watches the file in which a job reports its external id, and removes the file when the daemon
/// has committed the id. Polling works in every sandbox, and needs no inotify instance for each
/// job.
class external_id_file {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// @pre both outlive this object
  external_id_file(const worker::run_folder& folder, const worker::job_secrets& secrets)
    : folder_(folder),
      secrets_(secrets) {}

  time_point next_poll() const { return next_poll_; }

  /// Returns whether `report` must be sent, for the first time or again. Fails for an invalid id.
  result<bool> poll(time_point now);

  /// The latest report; its `seq` is 0 if there is none.
  const worker::external_id_report& report() const { return report_; }

  void confirm(std::int64_t seq);

  /// The last id of a job that has ended, if it reported any. Removes the file.
  std::optional<std::string> finish();

private:
  /// Returns whether the file has a line that was not reported yet.
  result<bool> read_new_line(bool job_ended);

  static constexpr std::chrono::milliseconds poll_interval_min{20};

  const worker::run_folder& folder_;
  const worker::job_secrets& secrets_;
  worker::external_id_report report_;
  std::optional<std::string> unconfirmed_; ///< the content of the file
  time_point last_change_ = std::chrono::steady_clock::now();
  time_point next_poll_ = last_change_ + poll_interval_min;
};

} // namespace tutti::step
