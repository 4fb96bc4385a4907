#include "tools/ctl/api/trials.hpp"

#include "tools/ctl/api/follow.hpp"

namespace tutti::ctl {

namespace {

result<json_value> await_test_result(const server_link& link, const result<json_value>& started,
                                     const wait_listener& on_wait) {
  TUTTI_TRY(started);
  const auto run = started_run(*started);
  TUTTI_TRY(
    follow(link, run, {.see = [](const run_progress&, const json_value&) {}, .explain = on_wait}));
  return link.get(instance_path(run.workflow_id, run.instance_id) + "/test-result");
}

} // namespace

result<json_value> start_single_step(const server_link& link, const version_name& trial,
                                     const std::string& step_id, const run_name& source,
                                     const boost::json::object& params) {
  boost::json::object body{{"request_id", new_uuid()}, {"run_params", params}};
  body["initiator"].emplace_object()["type"] = "manual";
  return link.send_again(
    "POST",
    workflow_path(trial.workflow_id) + "/versions/" + trial.version
      + "/actions/start-step?validate=true&step_id=" + client::percent_encode(step_id)
      + "&workflow_id=" + client::percent_encode(source.workflow_id) + "&instance_id="
      + std::to_string(source.instance_id) + "&run_id=" + std::to_string(source.run_id),
    compact(body), "application/json");
}

result<json_value> test_connection(const server_link& link, const std::string& name,
                                   const wait_listener& on_wait) {
  auto outcome = TUTTI_TRY(await_test_result(
    link,
    link.send_again("POST", "/api/v3/connections/actions/test?name=" + client::percent_encode(name),
                    {}, {}),
    on_wait));
  return json_value(boost::json::object{
    {"name", name}, {"ok", member(outcome, "ok")}, {"message", member(outcome, "message")}});
}

result<json_value> preview_source(const server_link& link, const std::string& workflow_id,
                                  const json_value& source, const wait_listener& on_wait) {
  boost::json::object body;
  body["from"] = source;
  return await_test_result(link,
                           link.send_again("POST", workflow_path(workflow_id) + "/actions/preview",
                                           compact(body), "application/json"),
                           on_wait);
}

} // namespace tutti::ctl
