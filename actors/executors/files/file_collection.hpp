#pragma once

#include "actors/executors/files/file_transfer.hpp"
#include "actors/executors/files/staging_request.hpp"
#include "actors/executors/process/run_folder.hpp"

/// Stores what a job has left in its run folder. The server may have more privileges than the job,
/// so no link is followed out of the job's directories.
namespace tutti::files {

inline constexpr std::size_t output_files_max = 500;
inline constexpr std::size_t attachments_max = 50;

bool has_attachments(const std::string& run_folder);

/// Whether the job has left pages of long output lists, or Python values that the store did not
/// take while it ran.
bool has_pending_blobs(const std::string& run_folder);

/// Tells the runtime of a Python step that it may leave such values.
inline constexpr char pending_blobs_variable[] = "TUTTI_PENDING_BLOBS";
inline constexpr const char* pending_blobs_directory = worker::file_name::pending_blobs;

struct collected_files {
  model::job_file_report report{};
  std::string outage{}; ///< not empty: why a later try may store more
};

/// Stores the attachments and, if the job has succeeded, its pending blobs and output files. An
/// attachment that cannot be stored is only a warning.
collected_files collect_files(const std::string& run_folder, const file_plan& plan, bool succeeded,
                              const file_transfer& transfer);

} // namespace tutti::files
