#include "tools/ctl/api/start_run.hpp"

#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/api/plans.hpp"

#include <boost/uuid/name_generator_sha1.hpp>
#include <boost/uuid/string_generator.hpp>
#include <boost/uuid/uuid_io.hpp>

#include <cstdio>
#include <random>

namespace tutti::ctl {

namespace json = boost::json;

namespace {

/// The answer to a repeated start does not name the run that the first one made.
result<json_value> find_started(const server_link& link, const std::string& workflow_id,
                                const std::string& uuid) {
  auto run = link.send_again("GET", workflow_path(workflow_id) + "/requests/" + uuid, {}, {});
  if (!run)
    return run;
  return json_value(json::object{{"workflow_id", workflow_id},
                                 {"workflow_version_id", member(*run, "workflow_version_id")},
                                 {"workflow_instance_id", member(*run, "workflow_instance_id")},
                                 {"workflow_run_id", member(*run, "workflow_run_id")},
                                 {"workflow_uuid", uuid},
                                 {"status", "DUPLICATED"}});
}

json::object start_body(const json::object& params, const std::string& request_id,
                        bool bypass_cache) {
  json::object body{{"initiator", {{"type", "manual"}}}, {"request_id", request_id}};
  if (bypass_cache)
    body["bypass_cache"] = true;
  if (!params.empty())
    body["run_params"] = params;
  return body;
}

/// @param action the end of the route, with its query
result<json_value> send_start(const server_link& link, const version_name& what,
                              const std::string& action, const json::object& body) {
  return link.send_again("POST",
                         workflow_path(what.workflow_id) + "/versions/"
                           + client::percent_encode(what.version) + "/actions/" + action,
                         json::serialize(body), "application/json");
}

} // namespace

version_name pushed_version(const json_value& answer) {
  const auto& metadata
    = is_plan(answer) ? answer : member(member(answer, "workflow_definition"), "metadata");
  return {text_of(metadata, "workflow_id"), text_of(metadata, "workflow_version_id")};
}

result<json_value> start_run(const server_link& link, const version_name& what,
                             const json::object& params, const std::string& request_id,
                             bool bypass_cache) {
  auto answer = send_start(link, what, params.empty() ? "start" : "start?validate=true",
                           start_body(params, request_id, bypass_cache));
  if (!answer || number_of(*answer, "workflow_instance_id") != 0)
    return answer;
  // A trial runs under an ID that the server chooses.
  const auto started_id = text_of(*answer, "workflow_id");
  return find_started(link, started_id.empty() ? what.workflow_id : started_id, request_id);
}

result<json_value> start_run_later(const server_link& link, const version_name& what,
                                   const json::object& params, const std::string& request_id,
                                   bool bypass_cache, const std::string& start_time) {
  return send_start(link, what,
                    "start-later?validate=true&start_time=" + client::percent_encode(start_time),
                    start_body(params, request_id, bypass_cache));
}

run_name started_run(const json_value& answer) {
  return {text_of(answer, "workflow_id"), number_of(answer, "workflow_instance_id"),
          number_of(answer, "workflow_run_id")};
}

std::string request_uuid(const std::string& key) {
  namespace uuids = boost::uuids;
  const uuids::string_generator parse;
  try {
    return to_string(parse(key));
  } catch (const std::runtime_error&) {
    return to_string(
      uuids::name_generator_sha1{parse("5d1c7d0e-6a0b-4f5e-9d55-7475747469aa")}(key));
  }
}

std::string new_uuid() {
  std::random_device source;
  std::uint32_t words[4];
  for (auto& x : words)
    x = source();
  words[1] = (words[1] & 0xffff0fffU) | 0x00004000U;
  words[2] = (words[2] & 0x3fffffffU) | 0x80000000U;
  char text[40];
  std::snprintf(text, sizeof text, "%08x-%04x-%04x-%04x-%04x%08x", words[0], words[1] >> 16,
                words[1] & 0xffffU, words[2] >> 16, words[2] & 0xffffU, words[3]);
  return text;
}

} // namespace tutti::ctl
