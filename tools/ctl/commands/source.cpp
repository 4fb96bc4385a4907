#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/api/request_pacer.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <chrono>

// `tutti source`: inspects and controls sources, which turn the events of an external system into
// signals. `tutti push` stores them. The server does all the work, so `test` and `seek` use its
// drivers and secrets, and get a long timeout. `decode` and `discard` act on the messages that a
// source could not read, and poll until the server has handled them all.
namespace tutti::ctl {

namespace {

constexpr auto sources_route = "/api/v3/sources";
constexpr std::size_t cursor_characters_shown = 500;
/// The first check may have to install drivers.
constexpr std::chrono::minutes source_check_timeout{20};

std::string source_route(const std::string& signal) {
  return std::string{sources_route} + "/" + client::percent_encode(signal);
}

exit_code list_sources(const invocation& call) {
  const auto all = read_all_pages(call.link(), sources_route);
  if (!all)
    return report(call, all.error());
  table shown{{"SIGNAL", "TYPE", "OWNER", "HEALTH", "LAST GOOD CHECK", "LAG", "UNREADABLE"}, {}};
  std::string problems;
  for (const auto& source : *all) {
    shown.rows.push_back({one_line(text_of(source, "signal")), one_line(text_of(source, "type")),
                          one_line(text_of(source, "owner")), text_of(source, "health"),
                          time_text(number_of(source, "last_success_time")), text_of(source, "lag"),
                          text_of(source, "unreadable_count")});
    if (const auto message = text_of(source, "message"); !message.empty())
      problems += one_line(message) + "\n";
  }
  print(call, boost::json::object{{"elements", *all}},
        all->empty() ? "No sources. 'tutti push FILE' stores one.\n"
                     : render(shown, call.how) + problems);
  return exit_code::ok;
}

std::string unreadable_messages_text(const invocation& call, const json_value& response,
                                     const char* field = "unreadable") {
  table shown{{"UNREADABLE MESSAGE", "ERROR", "BODY"}, {}};
  for (const auto& one : elements_of(response, field))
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
  if (const auto& cursor = member(*source, "cursor"); !cursor.is_null())
    text += "cursor: " + cut(one_line(compact(cursor)), cursor_characters_shown) + "\n";
  if (const auto& seek = member(*source, "seek"); seek.is_object())
    text += "last seek: to " + one_line(text_of(seek, "to")) + " at "
            + time_text(number_of(seek, "time")) + "\n";
  if (number_of(*source, "rejected_count") > 0)
    text += "rejected requests: " + text_of(*source, "rejected_count") + ", the last at "
            + time_text(number_of(*source, "last_rejected_time")) + "\n";
  print(call, *source, text + unreadable_messages_text(call, *source));
  return exit_code::ok;
}

exit_code print_source_test(const invocation& call, const json_value& outcome) {
  for (const auto& warning : strings_of(outcome, "warnings"))
    call.err() << "warning: " << one_line(warning) << "\n";
  if (text_of(outcome, "ok") != "true") {
    print(call, outcome, "The check failed: " + one_line(text_of(outcome, "error")) + "\n");
    return exit_code::run_failed;
  }
  table shown{{"EVENT", "PARAMS"}, {}};
  for (const auto& event : elements_of(outcome, "events"))
    shown.rows.push_back(
      {one_line(text_of(event, "id")), one_line(compact(member(event, "params")))});
  const auto has_more = text_of(outcome, "more") == "true";
  const auto events = !shown.rows.empty()
                        ? render(shown, call.how) + (has_more ? "There are more events.\n" : "")
                      : has_more
                        ? "The source works. Waiting to be read: " + text_of(outcome, "lag") + "\n"
                        : "The source works, and has no events.\n";
  print(call, outcome, events + unreadable_messages_text(call, outcome));
  return exit_code::ok;
}

exit_code test_source(const invocation& call) {
  constexpr auto timeout = source_check_timeout;
  const auto& name = call.given.words[0];
  const auto link = call.link();
  // A signal name may contain a slash, so only the extension marks a file.
  if (name != "-" && !name.ends_with(".yaml") && !name.ends_with(".yml")
      && !name.ends_with(".json")) {
    const auto outcome = link.send("POST", source_route(name) + "/actions/test", "", "", timeout);
    return outcome ? print_source_test(call, *outcome) : report(call, outcome.error());
  }
  const auto file = read_definition(call, name);
  if (!file)
    return report_load_error(call, file.error());
  const auto outcome = link.send("POST", std::string{sources_route} + "/actions/test", file->text,
                                 file->content_type(), timeout);
  return outcome ? print_source_test(call, *outcome)
                 : report_definition_error(call, *file, outcome.error());
}

exit_code seek_source(const invocation& call) {
  const auto& signal = call.given.words[0];
  if (!call.given.has("to"))
    return report_usage(call, "--to is required");
  const boost::json::object body{{"to", call.given.text("to")},
                                 {"replay", call.given.has("replay")}};
  const auto response = call.link().send("POST", source_route(signal) + "/actions/seek",
                                         compact(body), "application/json", source_check_timeout);
  if (!response)
    return report(call, response.error());
  print(call, *response,
        "Moved the cursor of " + one_line(signal) + " to " + one_line(call.given.text("to"))
          + "\n");
  return exit_code::ok;
}

exit_code list_kept_messages(const invocation& call) {
  auto all = read_all_pages(call.link(), source_route(call.given.words[0]) + "/messages");
  if (!all)
    return report(call, all.error());
  json_value response;
  response.emplace_object()["elements"] = std::move(*all);
  const auto text = unreadable_messages_text(call, response, "elements");
  print(call, response,
        text.empty() ? "The source keeps no unreadable messages.\n" : text.substr(1));
  return exit_code::ok;
}

/// Starts the action, and waits until the server has handled all messages.
exit_code review_kept_messages(const invocation& call, bool discards) {
  const auto link = call.link();
  const auto route = source_route(call.given.words[0]);
  auto response = link.send("POST", route + (discards ? "/actions/discard" : "/actions/decode"));
  if (!response)
    return report(call, response.error());
  auto source = link.get(route);
  request_pacer pacer{std::chrono::milliseconds{200}};
  for (; source && text_of(*source, "reviewing") == "true"; source = link.get(route))
    pacer.wait_for_turn();
  if (!source)
    return report(call, source.error());
  const auto count = counted(number_of(*response, "count"), "message");
  const auto left = number_of(*source, "kept_count");
  if (response->is_object())
    response->get_object()["kept_count"] = left;
  print(call, *response,
        discards ? "Discarded " + count + "\n"
                 : "Decoded " + count + " again; still unreadable: " + std::to_string(left) + "\n");
  return discards || left == 0 ? exit_code::ok : exit_code::run_failed;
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
    .summary = "list, test, move and delete the sources of signals",
    .help = "  To store a source, push a file with the root key source.\n",
    .examples = "  tutti source list\n"
                "  tutti source test orders.landed\n"
                "  tutti source seek orders.landed --to beginning --replay\n",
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
       {.name = "seek",
        .summary = "move the cursor of a source",
        .arguments = {"SIGNAL", 1, 1},
        .flags = {{"to", 0, "POSITION", "beginning, now, or a position of the source's type"},
                  {"replay", 0, "", "also send the facts that were sent before"}},
        .help
        = "  A position is a time such as 2026-01-05T06:00:00Z, a value of the cursor column of\n"
          "  a query, a snapshot or version of a table, or Kafka offsets such as 0:120,1:97.\n",
        .run = seek_source},
       {.name = "messages",
        .summary = "list the unreadable messages that a source keeps",
        .arguments = {"SIGNAL", 1, 1},
        .help = "  With -o json, body_base64 is the whole message.\n",
        .run = list_kept_messages},
       {.name = "decode",
        .summary = "decode the kept messages again, with the current settings",
        .arguments = {"SIGNAL", 1, 1},
        .help = "  The exit code is 1 if some are still unreadable.\n",
        .run = [](const invocation& call) { return review_kept_messages(call, false); }},
       {.name = "discard",
        .summary = "delete the kept messages",
        .arguments = {"SIGNAL", 1, 1},
        .run = [](const invocation& call) { return review_kept_messages(call, true); }},
       {.name = "delete",
        .summary = "delete a source, its cursor and its kept messages",
        .arguments = {"SIGNAL", 1, 1},
        .run = erase_source}},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
