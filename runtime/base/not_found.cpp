#include "runtime/base/not_found.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"

namespace tutti {

error workflow_not_found(std::string_view workflow_id, std::string message) {
  return with_reason({ec::not_found, std::move(message)}, error_reason::workflow_not_found,
                     {{"workflow_id", workflow_id}});
}

error version_not_found(std::string_view workflow_id, std::string_view version,
                        std::string message) {
  return with_reason({ec::not_found, std::move(message)}, error_reason::version_not_found,
                     {{"workflow_id", workflow_id}, {"version", version}});
}

error run_not_found(std::string_view workflow_id, std::int64_t instance_id, std::int64_t run_id,
                    std::string message) {
  error failure{ec::not_found, std::move(message)};
  if (run_id == 0)
    return with_reason(std::move(failure), error_reason::instance_not_found,
                       {{"workflow_id", workflow_id}, {"instance_id", instance_id}});
  return with_reason(
    std::move(failure), error_reason::run_not_found,
    {{"workflow_id", workflow_id}, {"instance_id", instance_id}, {"run_id", run_id}});
}

error step_not_found(std::string_view workflow_id, std::int64_t instance_id, std::int64_t run_id,
                     std::string_view step_id, std::string message) {
  return with_reason({ec::not_found, std::move(message)}, error_reason::step_not_found,
                     {{"workflow_id", workflow_id},
                      {"instance_id", instance_id},
                      {"run_id", run_id},
                      {"step_id", step_id}});
}

} // namespace tutti
