#include "runtime/engine/state/approval.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/tables.hpp"

#include <fmt/format.h>

namespace tutti::engine {

std::string open_approvals_prefix() {
  return rows::key_builder{rows::table_named("open_approvals")}.key;
}

std::string open_approval_key(const entity_id& step) {
  return rows::key_builder{rows::table_named("open_approvals")}
    .text(step.workflow_id)
    .number(step.instance_id)
    .number(step.run_id)
    .text(step.step_id)
    .key;
}

result<std::optional<open_approval>> read_open_approval(const row_reader& reader,
                                                        const entity_id& step) {
  return read_row<open_approval>(reader, open_approval_key(step));
}

std::string approve_command(const entity_id& step, bool is_for_later) {
  return fmt::format("tutti step approve {} {} {}{}", step.workflow_id, step.instance_id,
                     step.step_id,
                     is_for_later || step.run_id > 1 ? fmt::format(" --run {}", step.run_id) : "");
}

error no_open_approval(const entity_id& step) {
  return with_reason({ec::conflict, fmt::format("step [{}] of {}/{} is not waiting for an approval",
                                                step.step_id, step.workflow_id, step.instance_id)},
                     error_reason::invalid_state);
}

error approval_not_skippable(const std::string& step_id) {
  return with_reason(
    bad_request(fmt::format(
      "cannot skip step [{}]: it is or contains an approval, which must be approved or rejected",
      step_id)),
    error_reason::invalid_state);
}

} // namespace tutti::engine
