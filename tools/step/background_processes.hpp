#pragma once

#include "actors/executors/process/step_files.hpp"

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <string>

namespace tutti::step {

/// The processes of a job that outlive their parents, as their subreaper sees them. The job's
/// variables decide what happens to them when the command ends:
///
/// - `TUTTI_WAIT_FOR_BACKGROUND`: if it is true, all are awaited. If it is false, they are killed.
/// - Otherwise `TUTTI_BACKGROUND_TIMEOUT`: *work* is awaited for so many seconds, and then fails
///   the job. A daemon, which has left the command's session, is no work, and neither is `sleep`.
/// - Without both, they are killed.
///
/// All statuses are those of `wait`.
class background_processes {
public:
  explicit background_processes(const worker::step_order& order);

  bool are_awaited() const { return are_awaited_; }

  bool has_command_ended() const { return command_status_.has_value(); }

  void on_command_ended(int status);

  /// While this is true, call `ends_wait` every `poll_interval`.
  bool awaits_work() const { return timeout_ && has_command_ended() && !has_wait_ended_; }

  static constexpr std::chrono::milliseconds poll_interval{50};

  /// Whether the processes that are left must be killed now. @pre `awaits_work()`
  bool ends_wait(pid_t session);

  void on_process_ended(int status);

  /// Of the command. If that has succeeded, of the first awaited process that has failed.
  int job_status() const;

  /// A line for the log while processes are left. Empty if there is nothing new to say.
  std::string take_waiting_note();

  /// A line for the log when no process is left. Empty unless the command's success misleads.
  std::string final_note() const;

  /// The command has succeeded, but the job fails. `final_note` has the cause.
  bool has_failed() const { return command_status_ == 0 && failure_status_ != 0; }

private:
  bool are_awaited_ = false;
  bool has_noted_wait_ = false;
  std::optional<std::chrono::seconds> timeout_{};
  std::chrono::steady_clock::time_point deadline_{};
  bool has_wait_ended_ = false;
  std::string unfinished_program_{};
  std::optional<int> command_status_{};
  int failure_status_ = 0;
  int killed_count_ = 0;
};

} // namespace tutti::step
