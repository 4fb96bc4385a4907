#pragma once

#include "actors/executors/files/file_transfer.hpp"
#include "actors/executors/files/staging_request.hpp"

/// Stores what a job has left in its run folder. The server may have more privileges than the job,
/// so no link is followed out of the job's directories.
namespace tutti::files {

inline constexpr std::size_t output_files_max = 500;
inline constexpr std::size_t attachments_max = 50;

bool has_attachments(const std::string& run_folder);

/// Stores the attachments and, if the job has succeeded, its output files. An attachment that
/// cannot be stored is only a warning.
model::job_file_report collect_files(const std::string& run_folder, const file_plan& plan,
                                     bool succeeded, const file_transfer& transfer);

} // namespace tutti::files
