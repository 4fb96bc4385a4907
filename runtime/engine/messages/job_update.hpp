#pragma once

#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/jobs/executor_job.hpp"
#include "runtime/model/process_usage.hpp"
#include "runtime/model/step_files.hpp"
#include "runtime/params/masked_output.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// The one message by which a step learns about its process: where it is placed, that it has
/// started, and how it has finished or was lost. Reports can be late or repeated, so each names its
/// attempt by UUID, and the step ignores those of any other. Part of `message` (message.hpp), whose
/// rules apply here.
namespace tutti::engine {

/// A report about a job. It applies only to the attempt with `step_uuid`.
struct job_update {
  static constexpr message_traits traits{.name = "job_update", .protocol = 1};

  enum class phase_type : std::uint8_t {
    started = 0,
    ended = 1,
    /// The executor's queue is full. The step requests the job again later.
    refused = 2,
    /// The process is gone and nobody knows how it ended.
    lost = 3,
    /// It could not be started at all.
    failed_to_start = 4,
    /// It has a slot, and waits until its Python environment is built.
    preparing = 210,
    /// The leader's scheduler proposes `executor` for a job that has not started anywhere. Without
    /// an executor, it proposes to run the job on a member.
    placed = 250,
  };

  std::string step_uuid;
  phase_type phase = phase_type::started;
  std::int64_t time = 0;
  std::int32_t exit_code = 0;
  std::int32_t signal = 0;
  std::string outputs_json;
  std::string message;
  /// Why the outputs of a successful process cannot be used. Release 0.6.0 adds the exit code 1.
  std::string outputs_error;
  /// When the process started; 0 if that is not known. A quick process reports only its end.
  std::int64_t start_time = 0;
  std::optional<model::process_usage> process{};
  /// The ID of work in another system that the process has last reported. An empty string says that
  /// this work is over.
  std::optional<std::string> external_id{};
  std::int64_t external_id_seq = 0; ///< numbers the reports of a running process
  params::masked_outputs masked_outputs{};
  /// With `failed_to_start`: a `failure_reason`. Empty means `start_failed`.
  std::string reason{};
  model::job_file_report files{};
  std::string failure_log{}; ///< the last lines of standard error of a process that failed
  std::string excerpt{};     ///< its `error_excerpt`.
  /// Both with `placed`. The count is that of the `launch_job` that the proposal responds to.
  std::optional<model::executor_ref> executor{};
  std::int64_t dispatch_count = 0;
  /// With an end, unless the logs stay only on the job's member. With `started`: the new output of
  /// the running job (saved_log.hpp), and the update reports nothing else.
  std::optional<model::log_archive> logs{};
  /// With `started`: the process has finished, and the blob store does not take its results yet.
  /// `message` says why.
  bool is_storing = false;
  bool was_terminated = false; ///< with an end: its node had asked the process to stop
  /// With an end: the sizes of its logs. With `started`: the offsets at which `logs` starts.
  std::int64_t stdout_bytes = 0;
  std::int64_t stderr_bytes = 0;
  /// With `started`: the process runs a dynamic workflow, and needs no slot while it waits for its
  /// calls.
  bool is_parked = false;
  /// The kernel has killed one of its processes. `signal` is then SIGKILL.
  bool out_of_memory = false;
  bool is_lease_expired = false; ///< with `lost`

  template <class self = job_update>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "step_uuid", &self::step_uuid), field(2, "phase", &self::phase),
      field(3, "time", &self::time), field(4, "exit_code", &self::exit_code),
      field(5, "signal", &self::signal), field(6, "outputs_json", &self::outputs_json),
      field(7, "message", &self::message), field(8, "outputs_error", &self::outputs_error),
      field(150, "external_id", &self::external_id),
      field(151, "external_id_seq", &self::external_id_seq),
      field(370, "failure_log", &self::failure_log), field(20, "start_time", &self::start_time),
      field(21, "process", &self::process), field(210, "files", &self::files),
      field(120, "masked_outputs", &self::masked_outputs), field(250, "executor", &self::executor),
      field(251, "dispatch_count", &self::dispatch_count), field(252, "logs", &self::logs),
      field(180, "reason", &self::reason), field(590, "is_storing", &self::is_storing),
      field(770, "stdout_bytes", &self::stdout_bytes), field(1050, "excerpt", &self::excerpt),
      field(771, "stderr_bytes", &self::stderr_bytes),
      field(591, "was_terminated", &self::was_terminated),
      field(1036, "is_lease_expired", &self::is_lease_expired),
      field(1035, "out_of_memory", &self::out_of_memory),
      field(875, "is_parked", &self::is_parked));
  }
};

} // namespace tutti::engine
