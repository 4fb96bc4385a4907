#pragma once

#include "runtime/base/error.hpp"
#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/model/step_types/approval/approval.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace tutti::failure_reason {

inline constexpr std::string_view approval_rejected = "approval_rejected";
inline constexpr std::string_view approval_expired = "approval_expired";

} // namespace tutti::failure_reason

namespace tutti::wait_reason {

inline constexpr std::string_view approval = "approval";

} // namespace tutti::wait_reason

namespace tutti::engine {

/// The row of an approval step for as long as it waits for an answer. Stored.
struct open_approval {
  entity_id step{};
  std::int64_t attempt = 0;
  /// The instance that has the step, or the loops around it.
  std::string root_workflow_id{};
  std::int64_t root_instance_id = 0;
  model::step_types::approval::request request{};
  time_ms create_time = 0;
  time_ms expire_time = 0; ///< 0 = never

  template <class Self = open_approval>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step", &Self::step), field(2, "attempt", &Self::attempt),
                      field(3, "root_workflow_id", &Self::root_workflow_id),
                      field(4, "root_instance_id", &Self::root_instance_id),
                      field(5, "request", &Self::request),
                      field(6, "create_time", &Self::create_time),
                      field(7, "expire_time", &Self::expire_time));
  }
};

/// The keys of all open approvals start with this.
std::string open_approvals_prefix();
std::string open_approval_key(const entity_id& step);

result<std::optional<open_approval>> read_open_approval(const row_reader& reader,
                                                        const entity_id& step);

/// `tutti step approve ...`. It names the run after a restart, or if it may be read after one.
std::string approve_command(const entity_id& step, bool is_for_later = false);

/// The error for an answer to a step that does not wait for one.
error no_open_approval(const entity_id& step);

/// The error for a request to skip an approval step, which would bypass its approvers.
error approval_not_skippable(const std::string& step_id);

} // namespace tutti::engine
