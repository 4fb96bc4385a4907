#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

list_row attention_row(const json_value& x) {
  auto why = cause_cell(x);
  if (text_of(x, "kind") == "failed" && number_of(x, "count") > 1)
    why += " (and " + counted(number_of(x, "count") - 1, "more failed run") + ")";
  if (text_of(x, "kind") == "dropped_signal" && number_of(x, "count") > 1)
    why += " (" + counted(number_of(x, "count"), "event") + " in total)";
  if (const auto next = text_of(x, "command"); why.find(next) == std::string::npos)
    why += "; next: " + next;
  const auto name = text_of(x, "kind") == "cluster_paused"
                      ? std::string{"cluster"}
                      : text_of(x, "source") + text_of(x, "sink") + one_line(text_of(x, "subject"));
  return {text_of(x, "kind"), name.empty() ? run_label(x) : name, time_cell(x, "since"), why};
}

exit_code handle_attention(const invocation& call) {
  return show_list(
    call, "attention",
    call.given.has("all") || call.given.has("after") ? "attention?all=true" : "attention",
    {{"KIND", "SUBJECT", "SINCE", "DETAILS"}, attention_row, "Nothing needs attention."});
}

} // namespace

command attention_command() {
  return {
    .name = "attention",
    .group = command_group::monitor,
    .summary = "list failed, late and paused work, and faults of the cluster",
    .flags
    = with_filter_flags({{"all", 0, "", "list everything by workflow, instead of the worst first"},
                         list_size_flag,
                         list_after_flag}),
    .help = "  A failure leaves the list when its run is restarted or unblocked.\n"
            "  Dropped signals leave it after seven days, or with 'tutti unblock'.\n",
    .examples = "  tutti attention --owner ana\n",
    .run = handle_attention,
  };
}

} // namespace tutti::ctl
