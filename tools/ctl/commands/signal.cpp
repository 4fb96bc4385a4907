#include "config/options/values.hpp"
#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/lists.hpp"
#include "tools/ctl/actions/usages.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/run_param.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

namespace json = boost::json;

const std::string signals_path = "/api/v3/signals";

/// A signal has whole numbers and texts, nothing else.
result<json::object> signal_params(const arguments& given) {
  auto all = read_param_flags(given);
  if (!all)
    return all;
  json::object out;
  for (auto& x : *all) {
    const auto type = text_of(x.value(), "type");
    if (!type.empty() && type != "LONG" && type != "STRING")
      return error{
        ec::bad_request,
        "param '" + std::string{x.key()} + "' is a " + type
          + "; signal params are integers or strings. To pass it as a string, quote it: '\"...\"'"};
    out[x.key()] = x.value().at(type.empty() ? "literal" : "value");
  }
  return out;
}

/// `#3  day=20260101 table="t1"`.
std::string line_of(const json_value& x) {
  auto out = "#" + text_of(x, "seq_id");
  for (auto& param : object_of(x, "params"))
    out += "  " + one_line(param.key()) + "=" + printable(compact(param.value()));
  return member(x, "withdrawn") == true ? out + "  (withdrawn)" : out;
}

std::string list_command(const std::string& name) {
  return "tutti signal events " + shell_operand(name);
}

exit_code list_signal_events(const invocation& call) {
  const auto& name = call.given.words.front();
  const auto number = call.given.has("number") ? call.given.text("number") : std::string{"20"};
  const auto count = config::read_integer(number, {1, 200});
  if (!count)
    return report(call, {ec::bad_request, "-n " + number + ": " + count.error().message},
                  list_command(name));
  auto answer = get_list(call.link(), signals_path + "?name=" + client::percent_encode(name),
                         *count, call.given.text("after"));
  if (!answer)
    return report(call, answer.error(), "tutti signal list");
  std::string page;
  const auto* elements = member(*answer, "elements").if_array();
  for (std::size_t i = 0; elements && i < elements->size(); ++i)
    page += line_of((*elements)[i]) + "\n";
  if (!call.json && text_of(member(*answer, "page_info"), "has_next_page") == "true")
    call.err() << "tutti: showing the newest " << *count << " of "
               << number_of(*answer, "total_count") << "; up to 200 with -n N\n";
  print(call, *answer,
        page.empty() ? "No signal '" + one_line(name) + "' has been sent yet.\n" : page);
  return exit_code::ok;
}

exit_code undeclare_signal(const invocation& call) {
  const auto& name = call.given.words.front();
  const auto response = call.link().send(
    "DELETE", "/api/v3/signal-declarations/" + client::percent_encode(name), {}, {});
  if (!response)
    return report(call, response.error());
  print(call, *response, "Removed the declaration of " + one_line(name) + "\n");
  return exit_code::ok;
}

exit_code send_signal(const invocation& call) {
  const auto& name = call.given.words.front();
  auto params = signal_params(call.given);
  if (!params)
    return report_usage(call, params.error().message);
  json::object body{{"name", json::string_view{name}}, {"params", std::move(*params)}};
  if (call.given.has("id"))
    body["request_id"] = json::string_view{call.given.text("id")};
  auto answer = call.link().send("POST", signals_path + "?existing=true", json::serialize(body),
                                 "application/json");
  if (!answer)
    return report(call, answer.error(), list_command(name));
  print(call, *answer,
        member(*answer, "withheld") == true
          ? "Did not send " + one_line(name) + ", because this is a trial run\n"
          : (member(*answer, "repeated") == true ? "Already sent " : "Sent ") + one_line(name)
              + "  " + line_of(*answer) + "\n");
  return exit_code::ok;
}

} // namespace

command signal_command() {
  return {
    .name = "signal",
    .summary = "send and list signals; show partitions, lineage and sources",
    .examples = "  tutti signal list\n"
                "  tutti signal send db/events -p day=20260101 -p table=clicks\n"
                "  tutti signal events db/events -n 5\n",
    .subcommands
    = {{.name = "list",
        .summary = "list all signals",
        .flags = {{"match", 0, "TEXT", "only signals that contain TEXT"},
                  list_size_flag,
                  list_after_flag,
                  {"list", 'l', "", "'tutti signal --list' is the same as this command"}},
        .run = lineage_subcommand().run},
       {.name = "send",
        .summary = "send a signal",
        .arguments = {"NAME", 1, 1},
        .flags = {{"param", 'p', "NAME=VALUE", "set a param of the signal; can be repeated"},
                  literal_flag,
                  {"id", 0, "TEXT", "deduplication id; defaults to the params"}},
        .help
        = "  Starts the workflows whose triggers match the signal, and continues the steps that\n"
          "  wait for it. A VALUE of digits is an integer; everything else, including values in\n"
          "  \"quotes\", is a string. A signal with the same NAME and params as an earlier one is "
          "a\n"
          "  duplicate and has no effect, unless it has a different --id.\n",
        .run = send_signal},
       {.name = "events",
        .summary = "list the events of a signal, newest first",
        .arguments = {"NAME", 1, 1},
        .flags = {{"number", 'n', "N", "list at most N, 1 to 200; 20 by default"}, list_after_flag},
        .run = list_signal_events},
       usages_subcommand("list the workflows that send or wait for a signal",
                         {{"event", 0, "N", "the steps that this signal event has unblocked"}}),
       {.name = "undeclare",
        .summary = "remove the declared partitions and freshness of a signal",
        .arguments = {"NAME", 1, 1},
        .run = undeclare_signal},
       partitions_subcommand(),
       lineage_subcommand()},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
