#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

std::string edge_verb(const std::string& kind) {
  if (kind == "awaited")
    return "awaited by";
  if (kind == "watches")
    return "watched by";
  return kind == "reads" ? "read by" : kind;
}

list_row affected_row(const json_value& workflow) {
  return {text_of(workflow, "name"), text_of(workflow, "owner"), text_of(workflow, "due"),
          text_of(member(workflow, "last_run"), "status")};
}

list_row edge_row(const json_value& x) {
  const auto missing = message_of(member(x, "missing"));
  const std::string off = text_of(x, "disabled") == "true" ? "the trigger is disabled" : "";
  return {text_of(x, "from"),        edge_verb(text_of(x, "kind")),
          text_of(x, "to"),          text_of(x, "step_id"),
          time_cell(x, "last_time"), missing.empty() ? off : "missing: " + missing};
}

list_row event_row(const json_value& x) {
  const auto& source = member(x, "source");
  return {text_of(x, "seq_id"), time_cell(x, "time"), cut(text_of(x, "params"), 60),
          source.is_null() ? "a client" : run_label(source), run_labels(x, "started")};
}

list_row signal_name_row(const json_value& x) {
  const auto& last = member(x, "last_event");
  return {text_of(x, "name"), text_of(x, "kept"), time_cell(last, "time"), text_of(last, "params")};
}

exit_code handle_lineage(const invocation& call) {
  if (call.given.words.empty())
    return show_list(
      call, "lineage", "signal-names",
      {{"SIGNAL", "EVENTS", "LAST", "PARAMS"}, signal_name_row, "No signal matches."});
  const auto answer
    = call.link().get(with_filters(call, "/api/v3/lineage?datasets=true&affected=true&focus="
                                           + client::percent_encode(call.given.words[0])));
  if (!answer)
    return report(call, answer.error(), "tutti help lineage");
  auto page = list_text(
    elements_of(*answer, "edges"),
    {{"FROM", "", "TO", "STEP", "LAST", "NOTE"}, edge_row, "No producers or consumers."}, call.how);
  if (const auto& events = elements_of(*answer, "events"); !events.empty())
    page += "\n"
            + list_text(events, {{"EVENT", "TIME", "PARAMS", "BY", "STARTED"}, event_row, ""},
                        call.how);
  if (const auto& affected = elements_of(*answer, "affected"); !affected.empty())
    page += "\n"
            + list_text(affected,
                        {{"AFFECTED IF LATE", "OWNER", "DUE", "LAST RUN"}, affected_row, ""},
                        call.how);
  print(call, *answer, page + list_footer(*answer));
  return exit_code::ok;
}

} // namespace

command lineage_command() {
  return {
    .name = "lineage",
    .group = command_group::monitor,
    .summary = "show the producers and consumers of a signal or dataset",
    .arguments = {"[NAME]", 0, 1},
    .flags = {{"hops", 0, "N", "lineage depth, 1 to 6; 2 by default"},
              {"event", 0, "N", "show the events up to this number"},
              {"match", 0, "TEXT", "without NAME: only signals that contain TEXT"},
              list_size_flag,
              list_after_flag},
    .help
    = "  NAME is a signal, a workflow or a dataset. The prefixes signal:, workflow:, dataset:\n"
      "  and source: tell them apart. Without NAME it lists the signals.\n",
    .examples = "  tutti lineage sales/daily\n"
                "  tutti lineage dataset:shop.public.orders\n",
    .run = handle_lineage,
  };
}

} // namespace tutti::ctl
