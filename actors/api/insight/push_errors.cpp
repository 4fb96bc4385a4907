#include "actors/api/insight/push_errors.hpp"

#include "actors/api/api_parts.hpp"
#include "actors/api/body_reader.hpp"
#include "actors/http/errors.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/shard/records/record_store.hpp"
#include "runtime/model/json.hpp"

#include <fmt/core.h>

#include <algorithm>

// Only the client sees a file that it cannot load, so it reports such files after each push, and
// the report replaces the previous one. The list is one record of JSON. An error keeps its time for
// as long as its file is listed.
namespace tutti::http {

namespace {

constexpr auto push_errors_table = "push-errors";
constexpr auto push_errors_key = "latest";

/// Empty while they cannot be read.
boost::json::array stored_push_errors(const api_deps& deps) {
  const auto stored = deps.records ? deps.records->get(push_errors_table, push_errors_key)
                                   : error{};
  const auto items = stored && *stored ? model::parse_text((*stored)->value) : error{};
  return items && items->is_array() ? items->get_array() : boost::json::array{};
}

result<boost::json::object> read_push_error(const boost::json::value& element, std::size_t index) {
  body_reader body{element, fmt::format("errors[{}]", index)};
  const auto file = body.text("file");
  const auto message = body.text("message");
  const auto* found = body.find("workflow_ids");
  const auto ids = found ? *found : boost::json::array{};
  if (file.empty() || message.empty())
    body.refuse(file.empty() ? "file" : "message", "is required");
  if (!ids.is_array() || !std::ranges::all_of(ids.get_array(), &boost::json::value::is_string))
    body.refuse("workflow_ids", "must be a list of strings");
  TUTTI_TRY(body.check());
  return boost::json::object{
    {"kind", "push_error"}, {"file", file}, {"message", message}, {"workflow_ids", ids}};
}

result<boost::json::array> read_push_errors(const request& req, const boost::json::array& before,
                                            engine::time_ms now) {
  body_reader body{req};
  const auto* elements = body.find("errors");
  if (!elements || !elements->is_array() || elements->get_array().size() > push_errors_max)
    body.refuse("errors", fmt::format("must be a list of at most {} errors", push_errors_max));
  TUTTI_TRY(body.check());
  boost::json::array errors;
  for (const auto& element : elements->get_array()) {
    auto item = TUTTI_TRY(read_push_error(element, errors.size()));
    const auto* const known = std::ranges::find(before, item.at("file"),
                                                [](const auto& one) { return one.at("file"); });
    item["since"] = known == before.end() ? boost::json::value(now) : known->at("since");
    errors.push_back(std::move(item));
  }
  return errors;
}

void replace_push_errors(const api_deps& deps, const request& req, const responder& respond) {
  if (!deps.records)
    return reply(respond, error{ec::unavailable, "this node cannot store the errors of a push"});
  const auto before = stored_push_errors(deps);
  const auto errors = read_push_errors(req, before, deps.now());
  if (!errors)
    return reply(respond, errors.error());
  const auto done = json_response(boost::json::object{{"count", errors->size()}});
  if (*errors == before)
    return respond(done);
  deps.records->write({{push_errors_table, push_errors_key, boost::json::serialize(*errors)}},
                      [respond, done](const result<std::int64_t>& written) {
                        respond(written ? done : to_response(written.error()));
                      });
}

} // namespace

void add_push_error_route(route_table& table, const deps_ptr& deps) {
  table.add(needs::admin_cluster,
            {"PUT", "/api/v3/push-errors", [deps](const request& req, const responder& respond) {
               replace_push_errors(*deps, req, respond);
             }});
}

boost::json::array visible_push_errors(const api_deps& deps, const request& req) {
  auto items = stored_push_errors(deps);
  if (!items.empty() && !may(req, {access::role::view, access::resource::cluster}))
    items.clear();
  return items;
}

} // namespace tutti::http
