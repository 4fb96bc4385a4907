#pragma once

#include "actors/executors/process/python/python_job.hpp"
#include "actors/executors/process/sandbox_plan.hpp"
#include "runtime/base/job_allocation.hpp"
#include "runtime/base/masker.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace tutti::files {

struct staging_request;

} // namespace tutti::files

namespace tutti::worker {

/// Bounds of one job. Zero means no bound only where the member says so.
struct job_limits {
  /// Size of one piece of a log; at least 1.
  std::int64_t segment_bytes = 1 << 20;
  /// Each of stdout and stderr keeps its first piece and its newest ones up to this size, but
  /// never less than two pieces.
  std::int64_t log_max_bytes = 16 << 20;
  /// Longest output data, in characters.
  std::int64_t output_max_chars = 750'000;
  /// How long a job runs on while no daemon listens; 0 ends it at once.
  std::int64_t orphan_grace_ms = 600'000;
  /// A job that its daemon has not said to keep alive for so long ends; 0 is no bound. For nodes
  /// that others replace when they are silent, also when their daemon only stands still.
  std::int64_t lease_ms = 0;
  /// Address space of each process; 0 is no bound.
  std::int64_t memory_max_bytes = 0;
  /// Processor time of each process; 0 is no bound.
  std::int64_t cpu_max_seconds = 0;
  /// Size of a file that the job writes; 0 is no bound.
  std::int64_t file_max_bytes = 0;
  /// Open descriptors of each process; 0 is no bound.
  std::int64_t open_file_max = 0;
  /// Soft limit of open descriptors, unless `open_file_max` is set; 0 is that of the daemon.
  std::int64_t open_file_soft_max = 0;
  std::int64_t umask = 077;
  /// If positive, SIGTERM goes only to the main process, and a stop waits this long for it.
  std::int64_t graceful_stop_ms = 0;
};

/// What reaches a job through memory only.
struct job_secrets {
  /// Name and value; they beat `job_spec::env`.
  std::vector<std::pair<std::string, std::string>> variables{};
  /// Name of the variable that gets the file's path, and the content.
  std::vector<std::pair<std::string, std::string>> files{};
  /// Values that are masked in logs and outputs.
  std::vector<std::string> masked{};
  std::vector<std::string> masked_names{}; ///< of the secret of each masked value

  bool empty() const { return variables.empty() && files.empty() && masked.empty(); }
};

/// One attempt of a step, as a local process.
struct job_spec {
  /// New for each attempt; letters, digits, '-', '_' and '.', at most 64.
  std::string step_uuid;
  /// Program and arguments; with a script, arguments of the script only.
  std::vector<std::string> argv;
  /// Text for the interpreter; empty if argv names a program.
  std::string script;
  /// Empty is the program of the script's `#!` line, or else /bin/sh.
  std::string interpreter;
  /// Beats the runner's base environment; the names the contract reserves beat it.
  std::vector<std::pair<std::string, std::string>> env;
  /// Content of $TUTTI_PARAMS; empty is written as {}.
  std::string params_json;
  /// Empty is a private new folder.
  std::string working_dir;
  /// Between SIGTERM and SIGKILL.
  std::int64_t grace_ms = 10'000;
  job_limits limits{};
  /// It was ordered before, so it may be among the attempts that were put away.
  bool repeated = false;
  std::optional<sandbox_plan> sandbox{};
  job_secrets secrets{};
  /// What the node keeps free for it. A daemon that finds the job running counts it again.
  job_allocation allocated{};
  /// In place of `argv` and `script`. The runner turns it into `argv` and `warm`.
  std::optional<python_job> python{};
  std::optional<warm_start> warm{};
  /// A directory on the file system of the run folders that becomes the private working directory.
  std::string staged_work_dir{};
  /// What to store when the job has ended. Only noted, for whichever daemon sees the end.
  std::string file_plan{};
  /// For the `staging_runner`, which sets the two fields above.
  std::shared_ptr<const files::staging_request> staging{};
};

struct job_result {
  /// Stored by name in result.json.
  enum class outcome : std::uint8_t {
    /// The program ended by itself: see exit_code.
    exited,
    /// A signal ended the program: see signal.
    signalled,
    /// Nobody knows how it ended. Nothing of it runs any more.
    lost,
    /// The program was never run: see message.
    refused_to_start,
  };

  outcome how = outcome::lost;
  int exit_code = 0;
  int signal = 0;
  /// The end was asked for: by the daemon, a shutdown, or the orphan rule.
  bool terminated = false;
  /// Why it was lost, refused or terminated; of one that failed, its last line on stderr; empty
  /// when there is nothing to say.
  std::string message{};
  /// Milliseconds since the epoch; 0 if it never started.
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;
  /// Over all processes of the job.
  std::int64_t cpu_ms = 0;
  std::int64_t max_rss_bytes = 0;
  /// Bytes ever logged, dropped ones in the middle of the log, and bytes the disk refused.
  std::int64_t stdout_bytes = 0;
  std::int64_t stdout_dropped = 0;
  std::int64_t stderr_bytes = 0;
  std::int64_t stderr_dropped = 0;
  /// A JSON object, or empty if the job reported none.
  std::string outputs_json{};
  /// Why reported outputs cannot be used; empty if they can.
  std::string outputs_error{};
  masked_places masked_outputs{};
  /// With `refused_to_start`: a `failure_reason`. Empty from supervisors of older versions.
  std::string reason{};
  /// The last external id that the job reported; an empty one closes it.
  std::optional<std::string> external_id{};
  /// The last lines of standard error, if the job failed.
  std::string failure_log{};
  std::string excerpt{}; ///< see `error_excerpt`
  /// The bytes of both logs that the disk rejected.
  std::int64_t log_unwritten_bytes = 0;
  bool out_of_memory = false;

  bool operator==(const job_result&) const = default;
};

/// Names work that a job has started in another system.
struct external_id_report {
  std::int64_t seq = 0; ///< counts from 1; 0 = no report
  std::string id{};
};

/// The program runs. Reported again after the job was found again, and not at all for a job that
/// ends within a few milliseconds.
struct job_started {
  std::int64_t pid = 0;
  /// Milliseconds since the epoch; 0 if the supervisor does not say.
  std::int64_t time = 0;
  /// The start is reported again for each new id, until `confirm_external_id`.
  external_id_report external_id{};
  /// It is a driver that needs no slot. The start is reported again when this changes.
  bool is_parked = false;
};

/// Nothing of the job runs any more.
struct job_ended {
  job_result result;
};

using job_event = std::variant<job_started, job_ended>;

/// A piece of a log.
struct log_chunk {
  std::string data;
  /// Absolute offset of the first byte of data.
  std::int64_t offset = 0;
  /// Where to go on reading.
  std::int64_t next_offset = 0;
  /// Bytes between the asked offset and `offset` that are kept no more.
  std::int64_t skipped = 0;
  /// There is nothing after data, yet.
  bool at_end = true;
  /// The offset behind the last byte of the whole log.
  std::int64_t size = 0;
  /// Offsets and times in turn: the bytes from each offset on were written at that time.
  std::vector<std::int64_t> time_marks{};
};

} // namespace tutti::worker
