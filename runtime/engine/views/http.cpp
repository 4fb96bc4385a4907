#include "runtime/engine/job/http.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/model/artifact.hpp"
#include "runtime/model/json.hpp"

/// An HTTP step as clients see its calls.
namespace tutti::engine::views {

json::value http_artifact(const http_state& calls, const model::param_map& params) {
  model::http_artifact out;
  if (auto request = http_request_of(params))
    out.request = std::move(*request);
  out.status = calls.succeeded ? "SUCCESS" : "FAILED";
  out.status_code = static_cast<std::int32_t>(calls.status_code);
  out.body = calls.body;
  return model::to_json(model::artifact{std::move(out)});
}

std::string calls_text(const step_state& attempt) {
  auto& calls = *attempt.http;
  std::string out;
  if (!calls.wait_reason.empty())
    out = "call " + std::to_string(calls.calls) + " waits for room: " + calls.wait_reason;
  else if (attempt.external)
    out = "call " + std::to_string(calls.calls) + " has not been answered yet";
  else if (calls.status_code != 0 && attempt.timeout_due != 0)
    out = "its state_expr wants another call, at the time told";
  else
    out = "there was no room for its call; it is made at the time told";
  if (calls.status_code != 0)
    out += "; the last answer had status code " + std::to_string(calls.status_code);
  return calls.request.empty() ? out : out + "; " + calls.request;
}

} // namespace tutti::engine::views
