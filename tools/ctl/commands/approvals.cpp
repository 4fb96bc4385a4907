#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

/// `percent (integer, default 10)`
std::string approval_input_text(const json_value& input) {
  const auto& choices = member(input, "choices");
  auto out = text_of(input, "name") + " ("
             + (choices.is_null() ? text_of(input, "type") : compact(choices));
  if (!member(input, "default").is_null())
    out += ", default " + compact(member(input, "default"));
  return out + ")";
}

list_row approval_row(const json_value& approval) {
  auto details = text_of(approval, "prompt");
  std::string_view separator = "; inputs: ";
  for (const auto& input : elements_of(approval, "inputs"))
    details.append(std::exchange(separator, ", ")).append(approval_input_text(input));
  separator = "; approvers: ";
  for (const auto& name : strings_of(approval, "approvers"))
    details.append(std::exchange(separator, ", ")).append(name);
  return {run_label(approval), text_of(approval, "step_id"), time_cell(approval, "create_time"),
          time_cell(approval, "expire_time"), details};
}

exit_code handle_approvals(const invocation& call) {
  return show_list(
    call, "approvals", "approvals",
    {{"RUN", "STEP", "SINCE", "EXPIRES", "PROMPT"}, approval_row, "No step waits for approval."});
}

} // namespace

command approvals_command() {
  return {
    .name = "approvals",
    .group = command_group::monitor,
    .summary = "list the steps that wait for approval",
    .arguments = {"[ID]", 0, 1},
    .flags = with_filter_flags({list_size_flag, list_after_flag}),
    .help = "  Answer them with 'tutti approve' or 'tutti reject'.\n",
    .examples = "  tutti approvals\n  tutti approvals release\n",
    .run = handle_approvals,
  };
}

} // namespace tutti::ctl
