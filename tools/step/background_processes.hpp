#pragma once

#include "actors/executors/process/step_files.hpp"

#include <optional>
#include <string>

namespace tutti::step {

/// The processes of a job that outlive their parents, as their subreaper sees them. They are killed
/// when the command ends, unless the job's variable `TUTTI_WAIT_FOR_BACKGROUND` asks to wait.
/// All statuses are those of `wait`.
class background_processes {
public:
  explicit background_processes(const worker::step_order& order);

  bool are_awaited() const { return are_awaited_; }

  bool has_command_ended() const { return command_status_.has_value(); }

  void on_command_ended(int status) { command_status_ = status; }

  void on_process_ended(int status);

  /// Of the command. If that has succeeded, of the first awaited process that has failed.
  int job_status() const;

  /// A line for the log while processes are left. Empty if there is nothing new to say.
  std::string take_waiting_note();

  /// A line for the log when no process is left. Empty unless the command's success misleads.
  std::string final_note() const;

private:
  bool are_awaited_ = false;
  bool has_noted_wait_ = false;
  std::optional<int> command_status_{};
  int failure_status_ = 0;
  int killed_count_ = 0;
};

} // namespace tutti::step
