#include "tools/ctl/actions/usages.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/api/trials.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

// `tutti connection`: lists, tests, previews and deletes connections; `tutti push` stores them. A
// test or a preview runs on the server as a step, so it uses the network, drivers and secrets that
// real steps have, and not those of the user's machine. A failure of that step is exit code 1.
namespace tutti::ctl {

namespace {

constexpr auto connections_route = "/api/v3/connections";

exit_code show_connections(const invocation& call) {
  const auto& words = call.given.words;
  const auto target = std::string{connections_route}
                      + "?prefix=" + client::percent_encode(words.empty() ? "" : words[0]);
  const auto all = read_all_pages(call.link(), target);
  if (!all)
    return report(call, all.error());
  table shown{{"NAME", "KIND", "URL", "MAX STEPS", "CHANGED", "BY"}, {}};
  for (const auto& element : *all)
    shown.rows.push_back({one_line(text_of(element, "name")), one_line(text_of(element, "kind")),
                          one_line(text_of(element, "url")), text_of(element, "max_steps"),
                          time_text(number_of(element, "modify_time")),
                          one_line(text_of(element, "modified_by"))});
  print(call, boost::json::object{{"elements", *all}},
        all->empty() ? "No connections. 'tutti push FILE' stores one.\n" : render(shown, call.how));
  return exit_code::ok;
}

exit_code erase_connection(const invocation& call) {
  const auto& name = call.given.words[0];
  const auto response = call.link().send("DELETE", std::string{connections_route}
                                                     + "?name=" + client::percent_encode(name));
  if (!response)
    return report(call, response.error(), "tutti connection list");
  print(call, *response, "Deleted " + one_line(name) + "\n");
  warn_about_remaining_users(call, "connection", name);
  return exit_code::ok;
}

wait_listener report_waits(const invocation& call) {
  return [&call](const std::string& why) { call.err() << one_line(why) << "\n"; };
}

exit_code handle_connection_test(const invocation& call) {
  const auto& name = call.given.words[0];
  if (call.given.has("namespace"))
    call.err() << "tutti: warning: --namespace has no effect, because a test needs no workflow\n";
  const auto outcome = test_connection(call.link(), name, report_waits(call));
  if (!outcome)
    return report(call, outcome.error());
  const auto succeeded = member(*outcome, "ok") == true;
  print(call, *outcome,
        one_line(name) + (succeeded ? ": " : " failed: ") + one_line(text_of(*outcome, "message"))
          + "\n");
  return succeeded ? exit_code::ok : exit_code::run_failed;
}

table preview_table(const json_value& preview) {
  table shown;
  for (const auto& column : elements_of(preview, "columns"))
    shown.head.push_back(one_line(text_of(column, "name") + " (" + text_of(column, "type") + ")"));
  for (const auto& row : elements_of(preview, "rows")) {
    auto& cells = shown.rows.emplace_back();
    for (const auto& cell : row.is_array() ? row.get_array() : boost::json::array{})
      cells.push_back(cell.is_string() ? one_line(cell.get_string()) : "NULL");
  }
  return shown;
}

exit_code handle_connection_preview(const invocation& call) {
  // The preview's permission is that to edit a workflow, which need not exist.
  const auto workflow_id = call.given.has("workflow") ? call.given.text("workflow") : "connection";
  boost::json::object source{{"connection", call.given.words[0]}};
  for (const auto* key : {"table", "path", "query"})
    if (call.given.has(key))
      source[key] = call.given.text(key);
  const auto outcome = preview_source(call.link(), workflow_id, source, report_waits(call));
  if (!outcome && outcome.error().code == ec::forbidden && !call.given.has("workflow"))
    return report(call, outcome.error(), "add --workflow with an ID that you may edit");
  if (!outcome)
    return report(call, outcome.error());
  const auto succeeded = member(*outcome, "ok") == true;
  print(call, *outcome,
        succeeded ? render(preview_table(member(member(*outcome, "data"), "preview")), call.how)
                  : "The preview failed: " + one_line(text_of(*outcome, "message")) + "\n");
  return succeeded ? exit_code::ok : exit_code::run_failed;
}

} // namespace

command connection_command() {
  return {
    .name = "connection",
    .summary = "list, test, preview and delete connections",
    .help = "  To store a connection, push a file with the root key connection.\n",
    .examples = "  tutti connection list\n"
                "  tutti connection test dwh\n",
    .subcommands
    = {{.name = "list",
        .summary = "list connections",
        .arguments = {"[PREFIX]", 0, 1},
        .run = show_connections},
       {.name = "test",
        .summary = "test a connection from a node",
        .arguments = {"NAME", 1, 1},
        .help = "  Runs the test as a step of yours. The exit code is 1 if it fails.\n",
        .run = handle_connection_test},
       {.name = "preview",
        .summary = "show the first rows of a table, file or query",
        .arguments = {"NAME", 1, 1},
        .flags
        = {{"workflow", 0, "ID", "with authentication: an ID that you may edit; it need not exist"},
           {"table", 0, "NAME", "read this table"},
           {"path", 0, "PATH", "read these files"},
           {"query", 0, "SQL", "read the result of this query"}},
        .help = "  Reads the source as a Copy step would. The exit code is 1 if that fails.\n",
        .run = handle_connection_preview},
       usages_subcommand("list the workflows that use a connection"),
       {.name = "delete",
        .summary = "delete a connection",
        .arguments = {"NAME", 1, 1},
        .run = erase_connection}},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
