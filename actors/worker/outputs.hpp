#pragma once

#include "actors/worker/step_files.hpp"
#include "runtime/base/masker.hpp"

#include <string>

namespace tutti::worker {

/// What a job reported: an object as text, or why there is none that can be used.
struct job_outputs {
  std::string json;
  std::string error;
};

/// Joins the content of the output file (or why it cannot be read) with the text between the
/// output tokens. Both are objects of objects; where both have a member, the file wins.
job_outputs merge_outputs(const result<std::string>& file, const job_report& report);

/// As `masker::mask`. If the text is JSON, it also finds values whatever their writer has escaped.
std::string mask_json(std::string_view text, const masker& secrets);

} // namespace tutti::worker
