#pragma once

#include "runtime/engine/messages/run_lifecycle.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/engine/messages/workflow_requests.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The start of a trial whose definition the server derives. Part of `message` (message.hpp), whose
/// rules apply here.
namespace tutti::engine {

/// The earlier run that gives a single step its inputs.
struct step_inputs {
  std::string step_id{};
  run_spec spec{};
  model::workflow definition{}; ///< of that run
  std::vector<copied_step> steps{};

  template <class Self = step_inputs>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &Self::step_id), field(2, "spec", &Self::spec),
                      field(3, "definition", &Self::definition), field(4, "steps", &Self::steps));
  }
};

/// To a trial workflow: stores the definition unless it is the latest version, and starts it.
struct start_trial {
  static constexpr message_traits traits{.name = "start_trial", .protocol = 5};

  model::workflow_create_request request{}; ///< a result of `as_trial`
  start_run start{};                        ///< its version is ignored
  std::optional<step_inputs> inputs{};
  std::string bundle_workflow_id{}; ///< as in `run_properties`
  std::uint64_t client = 0;         ///< of a request that another workflow has passed on

  bool is_idempotent() const { return start.is_idempotent(); }

  template <class Self = start_trial>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &Self::request), field(2, "start", &Self::start),
                      field(3, "inputs", &Self::inputs),
                      field(4, "bundle_workflow_id", &Self::bundle_workflow_id),
                      field(5, "client", &Self::client));
  }
};

} // namespace tutti::engine
