#pragma once

#include "actors/executors/process/run_folder.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::worker {

/// Makes the output file of a job fit into `chars_max`: writes its longest lists to the run folder
/// as pending blobs, and returns the outputs with references in their place. `file_plan` is that of
/// the job's order, and names the owner of the blobs.
/// Errors: bad_request (the outputs are invalid, or too large even so), or one of the disk.
result<std::string> page_output_lists(std::string_view outputs, std::int64_t chars_max,
                                      const run_folder& folder, const std::string& file_plan);

} // namespace tutti::worker
