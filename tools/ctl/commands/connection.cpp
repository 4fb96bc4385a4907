#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/api/follow.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <chrono>
#include <thread>

namespace tutti::ctl {

namespace {

constexpr auto connections_route = "/api/v3/connections";

exit_code show_connections(const invocation& call) {
  const auto& words = call.given.words;
  const auto target = std::string{connections_route} + "?first=200&prefix="
                      + client::percent_encode(words.empty() ? "" : words[0]) + "&cursor=";
  const auto link = call.link();
  boost::json::array all;
  table shown{{"NAME", "KIND", "URL", "MAX STEPS", "CHANGED", "BY"}, {}};
  for (std::string cursor;;) {
    const auto page = link.get(target + client::percent_encode(cursor));
    if (!page)
      return report(call, page.error());
    for (const auto& element : elements_of(*page, "elements")) {
      all.push_back(element);
      shown.rows.push_back({one_line(text_of(element, "name")), one_line(text_of(element, "kind")),
                            one_line(text_of(element, "url")), text_of(element, "max_steps"),
                            time_text(number_of(element, "modify_time")),
                            one_line(text_of(element, "modified_by"))});
    }
    if (text_of(member(*page, "page_info"), "has_next_page") != "true")
      break;
    cursor = text_of(member(*page, "page_info"), "end_cursor");
  }
  print(call, boost::json::object{{"elements", all}},
        all.empty() ? "No connections. 'tutti push FILE' stores one.\n" : render(shown, call.how));
  return exit_code::ok;
}

exit_code erase_connection(const invocation& call) {
  const auto& name = call.given.words[0];
  const auto response = call.link().send("DELETE", std::string{connections_route}
                                                     + "?name=" + client::percent_encode(name));
  if (!response)
    return report(call, response.error(), "tutti connection list");
  print(call, *response, "Deleted " + one_line(name) + "\n");
  return exit_code::ok;
}

boost::json::object connection_test_step(const std::string& name) {
  using boost::json::object;
  const auto string_param = [](const std::string& text) {
    return object{{"type", "STRING"}, {"value", text}};
  };
  const object settings{{"function", string_param("tutti._data.connection_test:check")},
                        {"connection", string_param(name)}};
  object params;
  params["python"] = object{{"type", "MAP"}, {"value", settings}};
  return {{"id", "test"},
          {"type", "Python"},
          {"timeout", "10min"},
          {"retry_policy", object{{"error_retry_limit", 0}, {"platform_retry_limit", 0}}},
          {"params", std::move(params)}};
}

definition_set connection_test_workflow(const std::string& id, const std::string& name) {
  boost::json::object step;
  step["step"] = connection_test_step(name);
  boost::json::object workflow{{"id", id}};
  workflow["steps"].emplace_array().emplace_back(std::move(step));
  boost::json::object document;
  document["workflow"] = std::move(workflow);
  definition_set definitions;
  definitions.files.push_back(
    {.name = id, .text = compact(document), .json = true, .traced = true});
  return definitions;
}

/// Returns `name`, `ok` and `message`.
result<json_value> run_connection_test(const invocation& call, const server_link& link,
                                       const std::string& id) {
  auto started = start_run(link, {id, "active"}, {}, new_uuid());
  if (!started)
    return started;
  const auto ended
    = follow(link, started_run(*started),
             {.see = [](const run_progress&, const json_value&) {},
              .explain = [&](const std::string& why) { call.err() << one_line(why) << "\n"; }});
  const auto run = "/api/v3/workflows/" + client::percent_encode(id) + "/instances/latest/runs/1";
  auto step = ended ? link.get(run + "/steps/test/outputs") : ended.error();
  if (!step)
    return step;
  const auto succeeded = text_of(*step, "status") == "SUCCEEDED";
  auto message = text_of(member(*step, "outputs"), "value");
  if (!succeeded) {
    auto why = link.get(run + "/steps/test/why");
    if (!why)
      return why;
    const auto& reasons = elements_of(*why, "reasons");
    message = reasons.empty() ? text_of(*step, "status") : text_of(reasons.front(), "message");
  }
  return json_value(
    boost::json::object{{"name", call.given.words[0]}, {"ok", succeeded}, {"message", message}});
}

/// A workflow cannot be deleted while it runs, and a stop takes a moment.
void delete_test_workflow(std::ostream& err, const server_link& link, const std::string& id) {
  constexpr int tries_max = 50;
  constexpr std::chrono::milliseconds pause{200};
  const auto route = "/api/v3/workflows/" + client::percent_encode(id);
  for (int tries = 0; tries < tries_max; ++tries) {
    const auto deleted = link.send("DELETE", route);
    if (deleted || deleted.error().code == ec::not_found)
      return;
    if (!link.send("PUT", route + "/actions/kill"))
      break;
    std::this_thread::sleep_for(pause);
  }
  err << "tutti: could not delete the temporary workflow " << one_line(id) << "\n" << std::flush;
}

exit_code test_connection(const invocation& call) {
  const auto& name = call.given.words[0];
  const auto id = call.given.text("namespace") + "connection-test-" + new_uuid().substr(0, 8);
  const auto link = call.link();
  const auto pushed = push_definitions(call, link, connection_test_workflow(id, name), false);
  if (pushed.failure)
    return report(call, *pushed.failure,
                  pushed.failure->code == ec::forbidden
                    ? "tutti connection test --namespace PREFIX " + one_line(name)
                    : "");
  auto previous = call.around.interrupts.add(
    [&err = call.err(), own = link.separate(), id] { delete_test_workflow(err, own, id); });
  const auto outcome = run_connection_test(call, link, id);
  call.around.interrupts.set(std::move(previous));
  delete_test_workflow(call.err(), link, id);
  if (!outcome)
    return report(call, outcome.error());
  const auto succeeded = member(*outcome, "ok") == true;
  print(call, *outcome,
        one_line(name) + (succeeded ? ": " : " failed: ") + one_line(text_of(*outcome, "message"))
          + "\n");
  return succeeded ? exit_code::ok : exit_code::run_failed;
}

} // namespace

command connection_command() {
  return {
    .name = "connection",
    .group = command_group::security,
    .summary = "list, test and delete connections",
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
        .flags = {{"namespace", 0, "PREFIX", "start the id of the temporary workflow with PREFIX"}},
        .help
        = "  Runs the test as a step of a temporary workflow. The exit code is 1 if it fails.\n",
        .run = test_connection},
       {.name = "delete",
        .summary = "delete a connection",
        .arguments = {"NAME", 1, 1},
        .run = erase_connection}},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
