#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <chrono>

namespace tutti::ctl {

namespace {

constexpr auto sources_route = "/api/v3/sources";

std::string source_route(const std::string& signal) {
  return std::string{sources_route} + "/" + client::percent_encode(signal);
}

exit_code list_sources(const invocation& call) {
  const auto link = call.link();
  boost::json::array all;
  table shown{{"SIGNAL", "TYPE", "OWNER", "HEALTH", "LAST GOOD CHECK", "LAG", "UNREADABLE"}, {}};
  std::string problems;
  for (std::string cursor;;) {
    const auto page = link.get(std::string{sources_route}
                               + "?first=200&cursor=" + client::percent_encode(cursor));
    if (!page)
      return report(call, page.error());
    for (const auto& source : elements_of(*page, "elements")) {
      all.push_back(source);
      shown.rows.push_back({one_line(text_of(source, "signal")), one_line(text_of(source, "type")),
                            one_line(text_of(source, "owner")), text_of(source, "health"),
                            time_text(number_of(source, "last_success_time")),
                            text_of(source, "lag"), text_of(source, "unreadable_count")});
      if (const auto message = text_of(source, "message"); !message.empty())
        problems += one_line(message) + "\n";
    }
    if (text_of(member(*page, "page_info"), "has_next_page") != "true")
      break;
    cursor = text_of(member(*page, "page_info"), "end_cursor");
  }
  print(call, boost::json::object{{"elements", all}},
        all.empty() ? "No sources. 'tutti push FILE' stores one.\n"
                    : render(shown, call.how) + problems);
  return exit_code::ok;
}

std::string unreadable_messages_text(const invocation& call, const json_value& response) {
  table shown{{"UNREADABLE MESSAGE", "ERROR", "BODY"}, {}};
  for (const auto& one : elements_of(response, "unreadable"))
    shown.rows.push_back({one_line(text_of(one, "id")), one_line(text_of(one, "error")),
                          one_line(text_of(one, "body"))});
  return shown.rows.empty() ? "" : "\n" + render(shown, call.how);
}

exit_code show_source(const invocation& call) {
  const auto source = call.link().get(source_route(call.given.words[0]));
  if (!source)
    return report(call, source.error());
  std::string text;
  for (const std::string name : {"signal", "type", "owner", "description", "health", "message"})
    if (const auto value = text_of(*source, name); !value.empty())
      text += name + ": " + one_line(value) + "\n";
  text += "settings: " + one_line(compact(member(*source, "settings")))
          + "\nlast good check: " + time_text(number_of(*source, "last_success_time"))
          + "\nlast event: " + time_text(number_of(*source, "last_event_time")) + "\n";
  print(call, *source, text + unreadable_messages_text(call, *source));
  return exit_code::ok;
}

exit_code print_source_test(const invocation& call, const json_value& outcome) {
  if (text_of(outcome, "ok") != "true") {
    print(call, outcome, "The check failed: " + one_line(text_of(outcome, "error")) + "\n");
    return exit_code::run_failed;
  }
  table shown{{"EVENT", "PARAMS"}, {}};
  for (const auto& event : elements_of(outcome, "events"))
    shown.rows.push_back(
      {one_line(text_of(event, "id")), one_line(compact(member(event, "params")))});
  print(call, outcome,
        (shown.rows.empty() ? "The source works, and has no events.\n" : render(shown, call.how))
          + (text_of(outcome, "more") == "true" ? "There are more events.\n" : "")
          + unreadable_messages_text(call, outcome));
  return exit_code::ok;
}

exit_code test_source(const invocation& call) {
  // The first check may have to install drivers.
  constexpr std::chrono::minutes timeout{20};
  const auto& name = call.given.words[0];
  const auto link = call.link();
  // A signal name may contain a slash, so only the extension marks a file.
  if (name != "-" && !name.ends_with(".yaml") && !name.ends_with(".yml")
      && !name.ends_with(".json")) {
    const auto outcome = link.send("POST", source_route(name) + "/actions/test", "", "", timeout);
    return outcome ? print_source_test(call, *outcome) : report(call, outcome.error());
  }
  const auto file = read_definition(name);
  if (!file)
    return report_load_error(call, file.error());
  const auto outcome = link.send("POST", std::string{sources_route} + "/actions/test", file->text,
                                 file->content_type(), timeout);
  return outcome ? print_source_test(call, *outcome)
                 : report_definition_error(call, *file, outcome.error());
}

exit_code erase_source(const invocation& call) {
  const auto& signal = call.given.words[0];
  const auto response = call.link().send("DELETE", source_route(signal));
  if (!response)
    return report(call, response.error());
  print(call, *response, "Deleted the source of " + one_line(signal) + "\n");
  return exit_code::ok;
}

} // namespace

command source_command() {
  return {
    .name = "source",
    .group = command_group::define,
    .summary = "list, test and delete the sources of signals",
    .help = "  To store a source, push a file with the root key source.\n",
    .examples = "  tutti source list\n"
                "  tutti source test orders.landed\n",
    .subcommands
    = {{.name = "list", .summary = "list sources and their health", .run = list_sources},
       {.name = "show",
        .summary = "show a source and its unreadable messages",
        .arguments = {"SIGNAL", 1, 1},
        .run = show_source},
       {.name = "test",
        .summary = "print the first events of a source",
        .arguments = {"SIGNAL|FILE", 1, 1},
        .help
        = "  Reads from the beginning, sends no signal and leaves the cursor unchanged. FILE\n"
          "  ends in .yaml, .yml or .json. The exit code is 1 if the check fails.\n",
        .run = test_source},
       {.name = "delete",
        .summary = "delete a source and its cursor",
        .arguments = {"SIGNAL", 1, 1},
        .run = erase_source}},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
