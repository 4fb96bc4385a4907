#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_run_events(const invocation& call) {
  auto words = call.given.words;
  if (const auto own = call.around.variables("TUTTI_BLOB_SCOPE"); own && words.empty())
    words.push_back(*own);
  if (words.empty())
    return report_usage(call, "ID is required outside a step");
  const auto target = read_address(words);
  if (!target)
    return report_usage(call, target.error().message);
  const auto route = workflow_path(target->workflow_id) + "/instances/"
                     + (target->instance_id == 0 ? "latest" : std::to_string(target->instance_id));
  const auto events = read_all_pages(call.link(), route + "/signal-events");
  if (!events)
    return report(call, events.error());
  table shown{{"SIGNAL", "EVENT", "PARAMS", "PAYLOAD"}, {}};
  for (const auto& event : *events) {
    const auto json_cell = [&](const char* name) {
      return member(event, name).is_null() ? "" : one_line(compact(member(event, name)));
    };
    shown.rows.push_back({one_line(text_of(event, "name")), text_of(event, "seq_id"),
                          text_of(event, "expired") == "true" ? "expired" : json_cell("params"),
                          json_cell("payload")});
  }
  print(call, boost::json::object{{"elements", *events}},
        events->empty() ? "No signal has started this run.\n" : render(shown, call.how));
  return exit_code::ok;
}

} // namespace

command events_subcommand() {
  return {
    .name = "events",
    .summary = "show the signal events that started a run, with their payloads",
    .arguments = {"[ID [RUN]]", 0, 2},
    .help = "  RUN defaults to 'latest'. In a step, both default to the step's own.\n",
    .examples = "  tutti step events load-orders 7\n",
    .run = handle_run_events,
  };
}

} // namespace tutti::ctl
