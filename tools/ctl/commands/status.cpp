#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/cluster_health.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

// `tutti status`: lists what needs attention, each item with the command that deals with it. The
// server decides what belongs in the list. A named workflow is first checked to exist, so that a
// typo does not yield "Nothing needs attention".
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

address status_subject(const invocation& call) {
  return {call.given.words.empty() ? "" : call.given.words.front(), 0, {}};
}

std::string status_heading(const invocation& call, const json_value& response) {
  // A browser cannot open the address of a socket.
  auto text = call.server.starts_with("unix:")
                ? ""
                : "Web UI: " + web_url(call, status_subject(call)) + "\n";
  // The counts of a page cover only its workflows, and those of a partial list only its shards.
  if (const auto& counts = member(response, "counts");
      counts.is_object() && member(response, "page_info").is_null()
      && member(response, "missing_shards").is_null())
    text += "Runs:   " + text_of(counts, "running") + " running, " + text_of(counts, "queued")
            + " queued\n";
  return text + "\n";
}

exit_code handle_status(const invocation& call) {
  const auto subject = status_subject(call);
  if (subject.workflow_id.find('/') != std::string::npos)
    return run_as("get", call);
  // A misspelled ID must not look healthy.
  if (!subject.workflow_id.empty())
    if (const auto found = call.link().get(workflow_path(subject.workflow_id) + "/overview");
        !found)
      return report_with_outages(call, found.error());
  if (call.given.has("web"))
    return open_web_page(call, subject);
  return show_list(call,
                   call.given.has("all") || call.given.has("after") ? "attention?all=true"
                                                                    : "attention",
                   {.head = {"KIND", "SUBJECT", "SINCE", "DETAILS"},
                    .row = attention_row,
                    .when_empty = "Nothing needs attention.",
                    .heading = status_heading});
}

} // namespace

command status_command() {
  return {
    .name = "status",
    .summary = "show what needs attention: failures, delays, approvals, faults",
    .arguments = {"[ID]", 0, 1},
    .flags
    = with_filter_flags({{"all", 0, "", "list everything by workflow, instead of the worst first"},
                         list_size_flag,
                         list_after_flag,
                         web_flag}),
    .help = "  A failure leaves the list when its run is restarted or acknowledged.\n"
            "  Dropped signals leave it after seven days, or with 'tutti workflow acknowledge'.\n",
    .examples = "  tutti status\n  tutti status --project sales\n",
    .run = handle_status,
  };
}

} // namespace tutti::ctl
