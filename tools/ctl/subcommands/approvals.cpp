#include "tools/ctl/actions/approval.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/text.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

constexpr std::size_t listed_values_width = 200;

list_row approval_row(const json_value& approval) {
  auto details = text_of(approval, "prompt");
  for (const std::string name : {"overrides", "params"})
    if (const auto values = approval_values_text(approval, name); !values.empty())
      details.append("; ").append(name).append(": ").append(cut(values, listed_values_width));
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
  const auto& words = call.given.words;
  if (words.size() > 1 || (!words.empty() && words.front().find('/') != std::string::npos))
    return show_approval_step(call);
  return show_list(
    call, "approvals",
    {{"RUN", "STEP", "SINCE", "EXPIRES", "PROMPT"}, approval_row, "No step waits for approval."});
}

} // namespace

command approvals_subcommand() {
  return {
    .name = "approvals",
    .summary = "list the steps that wait for approval",
    .arguments = {"[ID [RUN STEP]]", 0, 3},
    .flags = with_filter_flags({list_size_flag, list_after_flag}),
    .help = "  With a step, show all that an answer applies to: the version, the params and the\n"
            "  upstream outputs. Answer with 'tutti step approve' or 'tutti step reject'.\n",
    .examples = "  tutti step approvals\n  tutti step approvals release\n  tutti step approvals "
                "release 12 ship\n",
    .run = handle_approvals,
  };
}

} // namespace tutti::ctl
