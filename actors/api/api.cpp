#include "actors/api/api.hpp"

#include "actors/api/airflow/routes.hpp"
#include "actors/api/api_parts.hpp"
#include "actors/api/blobs/routes.hpp"
#include "actors/api/cache/routes.hpp"
#include "actors/api/coordination/declarations.hpp"
#include "actors/api/coordination/withdrawals.hpp"
#include "actors/api/dynamic/routes.hpp"
#include "actors/api/environments/routes.hpp"
#include "actors/api/executors/routes.hpp"
#include "actors/api/insight/survey.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/projects/routes.hpp"
#include "actors/api/runs/approvals.hpp"
#include "actors/api/runs/event_texts.hpp"
#include "actors/api/runs/files.hpp"
#include "actors/api/runs/iterations.hpp"
#include "actors/api/runs/operations.hpp"
#include "actors/api/security/audit_routes.hpp"
#include "actors/api/security/connection_routes.hpp"
#include "actors/api/security/door.hpp"
#include "actors/api/security/identity_routes.hpp"
#include "actors/api/security/secret_routes.hpp"
#include "actors/api/services/routes.hpp"
#include "actors/api/system/openapi.hpp"
#include "actors/api/system/web_files.hpp"
#include "actors/api/trials/routes.hpp"
#include "actors/api/version_files/routes.hpp"
#include "actors/api/workers/routes.hpp"
#include "actors/http/errors.hpp"
#include "runtime/dsl/dsl.hpp"

#include <charconv>
#include <limits>

namespace tutti::http {

using engine::views::json_result;
using engine::views::page_request;
using engine::views::run_name;

api::api(api_deps deps) {
  auto shared = std::make_shared<const api_deps>(std::move(deps));
  auto table = std::make_shared<route_table>();
  add_definition_routes(*table, shared);
  add_push_routes(*table, shared);
  add_trial_routes(*table, shared);
  add_environment_routes(*table, shared);
  add_action_routes(*table, shared);
  add_restart_routes(*table, shared);
  add_step_action_routes(*table, shared);
  add_approval_routes(*table, shared);
  add_breakpoint_routes(*table, shared);
  add_property_routes(*table, shared);
  add_unblock_routes(*table, shared);
  add_template_routes(*table, shared);
  add_signal_routes(*table, shared);
  add_declaration_routes(*table, shared);
  add_withdrawal_route(*table, shared);
  add_output_data_routes(*table, shared);
  add_blob_routes(*table, shared);
  add_version_file_routes(*table, shared);
  add_checkpoint_routes(*table, shared);
  add_job_inputs_route(*table, shared);
  add_permit_routes(*table, shared);
  add_worker_routes(*table, shared);
  add_instance_routes(*table, shared);
  add_step_routes(*table, shared);
  add_insight_routes(*table, shared);
  add_iteration_routes(*table, shared);
  add_flatten_routes(*table, shared);
  add_log_routes(*table, shared);
  add_run_tree_routes(*table, shared);
  add_run_log_routes(*table, shared);
  add_annotation_routes(*table, shared);
  add_call_routes(*table, shared);
  add_output_routes(*table, shared);
  add_state_store_routes(*table, shared);
  add_delayed_start_routes(*table, shared);
  add_cache_routes(*table, shared);
  add_run_time_route(*table, shared);
  add_import_route(*table, shared);
  add_file_routes(*table, shared);
  add_openapi_routes(*table);
  add_capability_route(*table);
  add_survey_routes(*table, shared);
  add_bulk_pause_routes(*table, shared);
  add_event_routes(*table, shared);
  add_change_routes(*table, shared);
  add_client_routes(*table, shared);
  add_executor_routes(*table, shared);
  add_node_routes(*table, shared);
  add_cluster_routes(*table, shared);
  add_secret_routes(*table, shared);
  add_connection_routes(*table, shared);
  add_audit_routes(*table, shared);
  add_grant_routes(*table, shared);
  add_project_routes(*table, shared);
  add_identity_routes(*table, shared);
  for (const auto& add_routes : shared->more_routes)
    add_routes(*table);
  deps_ = shared;
  resolve_instances(*table, shared);
  add_event_texts(*table);
  reject_unsupported_options(*table);
  routes_ = std::move(table);
  airflow_ = airflow::make_handler(routes_, deps_);
}

void api::operator()(request asked, responder answer) const {
  if (auto file = serve_web_file(asked))
    return answer(std::move(*file));
  if (!asked.path_prefix.empty())
    answer = answer.adding([prefix = asked.path_prefix](response& x) {
      for (auto& [name, value] : x.headers)
        if (name == "Location" && value.starts_with('/'))
          value.insert(0, prefix);
    });
  std::shared_ptr<std::atomic<std::int64_t>> age_ms;
  if (auto* stale = find_value(asked.query, "stale");
      stale && *stale == "true" && asked.method == "GET") {
    age_ms = std::make_shared<std::atomic<std::int64_t>>(0);
    answer = answer.adding([age_ms](response& x) {
      // An age of 0 would call the data current, although none could be read.
      if (x.status != 503)
        x.headers.emplace_back("Age", std::to_string((*age_ms + 999) / 1000));
    });
  }
  const auto session = deps_->read_session(age_ms);
  if (airflow::is_airflow_request(asked))
    return airflow_(std::move(asked), std::move(answer));
  serve_checked(*routes_, deps_, std::move(asked), std::move(answer));
}

// -- answers --------------------------------------------------------------------------------------

response json_response(const boost::json::value& body, unsigned status) {
  response out;
  out.status = status;
  out.body = model::to_text(body);
  return out;
}

error argument_failure(std::vector<std::string> found) {
  std::string message = "Validation failed for argument [0] in the body of the request";
  for (auto at = found.begin(); at != found.end(); ++at)
    message += (at == found.begin() ? ": " : "; ") + *at;
  return {ec::bad_request, std::move(message), std::move(found)};
}

void reply(const responder& to, const json_result& what) {
  to(what ? json_response(*what) : to_response(what.error()));
}

void add_read(route_table& to, need needs, std::string pattern,
              std::function<json_result(param_reader&)> view) {
  to.add(needs,
         {"GET", std::move(pattern), [view = std::move(view)](request asked, responder answer) {
            param_reader read{asked};
            auto out = view(read);
            if (read.refusal())
              answer(*read.refusal());
            else
              reply(answer, out);
          }});
}

// -- parameters -----------------------------------------------------------------------------------

namespace {

std::optional<std::int64_t> parse_number(std::string_view text) {
  std::int64_t n = 0;
  auto read = std::from_chars(text.data(), text.data() + text.size(), n);
  if (read.ec != std::errc{} || read.ptr != text.data() + text.size())
    return std::nullopt;
  return n;
}

error not_a_number(const std::string& text) {
  return {ec::bad_request, "For input string: \"" + text + "\""};
}

bool is_latest(std::string_view text) {
  constexpr std::string_view word = "latest";
  return text.size() == word.size()
         && std::equal(text.begin(), text.end(), word.begin(), [](char a, char b) {
              return (a >= 'A' && a <= 'Z' ? static_cast<char>(a + 32) : a) == b;
            });
}

} // namespace

run_name instance_name(param_reader& read) {
  auto workflow_id = read.required_text("workflowId");
  return {std::move(workflow_id), read.required_int64("workflowInstanceId"), 0};
}

result<std::int64_t> number_or_latest(const std::string& text) {
  if (is_latest(text))
    return std::int64_t{0};
  auto n = parse_number(text);
  if (!n)
    return not_a_number(text);
  // A negative number names nothing; it must not be taken for the latest.
  return *n < 0 ? std::numeric_limits<std::int64_t>::max() : *n;
}

result<run_name> run_of(param_reader& read) {
  auto name = instance_name(read);
  auto run = number_or_latest(read.required_text("workflowRun"));
  if (!run)
    return run.error();
  name.run_id = *run;
  return name;
}

namespace {

/// Maestro's response has no details, so only the plain one names the cause.
error page_size_error() {
  error failure{ec::bad_request, validation_failure};
  failure.fields = dsl::location_fields({{0, 0, {}, "first and last must be from 1 to 200"}});
  return failure;
}

} // namespace

result<page_request> page_of(param_reader& read) {
  page_request page{read.int64("first"), read.int64("last"), std::nullopt};
  // Bounds are checked before the two are looked at together, as the framework does.
  for (const auto& size : {page.first, page.last})
    if (size && (*size < 1 || *size > 200))
      return page_size_error();
  if (page.first && page.last)
    return error{ec::bad_request, "Either first or last need to be provided, but not both"};
  if (!page.first && !page.last)
    return error{ec::bad_request, "Either first or last need to be provided, both cannot be null"};
  if (auto* cursor = read.text("cursor"); cursor && !cursor->empty()) {
    page.cursor = parse_number(*cursor);
    if (!page.cursor)
      return not_a_number(*cursor);
  }
  return page;
}

result<std::int64_t> list_size(param_reader& read, std::int64_t fallback) {
  auto n = read.int64("first").value_or(fallback);
  if (n < 1 || n > 200)
    return page_size_error();
  return n;
}

// -- bodies ---------------------------------------------------------------------------------------

error body_error(const error& why) {
  // Details name members that are absent, in the form of violations.
  if (!why.details.empty())
    return {ec::bad_request, validation_failure, why.details};
  return {ec::bad_request, "JSON parse error: " + why.message};
}

result<boost::json::value> read_json_body(const request& asked, const char* type) {
  error missing{ec::bad_request, std::string{"Required request body is missing: "} + type};
  std::string_view text = asked.body;
  if (constexpr std::string_view bom = "\xEF\xBB\xBF"; text.starts_with(bom))
    text.remove_prefix(bom.size());
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos)
    return missing;
  auto value = model::parse_text(text);
  if (!value)
    return body_error(value.error());
  if (value->is_null())
    return missing;
  return value;
}

} // namespace tutti::http
