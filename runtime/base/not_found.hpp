#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

/// `ec::not_found` errors with their reason and fields. The message is an argument because Maestro
/// words the same fact differently on each route.
namespace tutti {

error workflow_not_found(std::string_view workflow_id, std::string message);

error version_not_found(std::string_view workflow_id, std::string_view version,
                        std::string message);

/// A `run_id` of 0 means the latest run, so the whole instance is missing.
error run_not_found(std::string_view workflow_id, std::int64_t instance_id, std::int64_t run_id,
                    std::string message);

/// A `run_id` of 0 means the latest run.
error step_not_found(std::string_view workflow_id, std::int64_t instance_id, std::int64_t run_id,
                     std::string_view step_id, std::string message);

} // namespace tutti
