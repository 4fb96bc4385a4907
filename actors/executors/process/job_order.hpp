#pragma once

#include "actors/executors/process/process_runner.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/step_files.hpp"

namespace tutti::worker {

/// Refuses a uuid that cannot be the name of a folder.
status check_uuid(const std::string& step_uuid);

/// Refuses what no supervisor could run or what is too large.
status check_job(const job_spec& spec);

/// Which kind of folder a job is written to.
enum class folder_use : std::uint8_t {
  /// It has the name of the attempt already, so a supervisor may be reading it.
  published,
  /// It is empty, and gets the name of the attempt afterwards.
  fresh,
  /// It has served another attempt, and gets the name of this one afterwards.
  reused,
};

/// Writes all that the supervisor and the job need into the folder; spec.json is the last.
/// @pre check_job(spec), and `options.runs_dir` is absolute
status write_job(const job_spec& spec, const runner_options& options, const run_folder& folder,
                 folder_use use = folder_use::published);

/// Whether the folder proves that its job was never started. Only the name of a folder is synced
/// before a start, so an order of an earlier boot proves nothing. Fails if the disk does not say.
result<bool> is_unstarted(const run_folder& folder, const std::string& step_uuid,
                          const std::string& boot_id);

/// A variable that all processes of the job are born with, and no others.
std::string environment_mark(const run_folder& folder);

/// The content of spec.json.
step_order make_order(const job_spec& spec, const runner_options& options);

} // namespace tutti::worker
