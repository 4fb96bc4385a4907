#pragma once

#include <string>
#include <string_view>

namespace tutti::engine {

/// What a failed job says about its failure, shortened for storage.
struct reported_failure {
  std::string cause{}; ///< one line
  std::string traceback{};
};

/// Reads `{"failure": {"message", "location", "traceback"}}` from the outputs of a job. A part that
/// is missing or is not a string stays empty.
reported_failure read_reported_failure(std::string_view outputs_json);

} // namespace tutti::engine
