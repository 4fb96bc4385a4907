#include "runtime/engine/rules/job/reported_outcome.hpp"

#include "runtime/base/duration.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/rules/job/reported_failure.hpp"
#include "runtime/engine/rules/job/reported_warnings.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/output.hpp"

#include <boost/json/value.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>

// Parses `tutti_outcome`, the output by which a job skips its step, skips steps downstream, asks to
// be called again later, or sets the delay of a retry (decision 77). It travels among the outputs
// because every executor already delivers those atomically with the end of the job.
//
// Each kind of outcome accepts only its own fields, and anything else is an error. If a misspelled
// request were ignored, a sensor that meant to wait would succeed.
namespace tutti::engine {

namespace {

constexpr std::size_t outcome_reason_max_bytes = 500;
/// Nodes of release 0.6.0 and before add this field to each outcome. It means nothing.
constexpr std::string_view outcome_guard_key = "requires_upgraded_servers";

/// Parses the outputs, but only if their text contains `name`. Nothing unless they are an object.
std::optional<boost::json::value> parse_outputs_naming(std::string_view outputs_json,
                                                       std::string_view name) {
  if (outputs_json.find(name) == std::string_view::npos)
    return std::nullopt;
  auto parsed = model::parse_text(outputs_json);
  if (!parsed || !parsed->is_object())
    return std::nullopt;
  return std::make_optional<boost::json::value>(std::move(*parsed));
}

/// The value if it is a JSON string. The parser stores some numbers as strings too, to keep their
/// digits, and those do not count.
std::optional<std::string_view> outcome_string(const boost::json::value& value) {
  if (!value.is_string() || !model::exact_digits(value).empty())
    return std::nullopt;
  return std::string_view{value.get_string().data(), value.get_string().size()};
}

std::vector<std::string_view> outcome_fields(outcome_kind kind) {
  switch (kind) {
    case outcome_kind::skipped:
      return {"status", "reason", "skip_downstream"};
    case outcome_kind::rescheduled:
      return {"status", "reason", "after", "at", "state"};
    case outcome_kind::failed:
      return {"keep_outputs", "retry_after"};
    case outcome_kind::succeeded:
      break;
  }
  // A script may set the fields for a failure before it knows how it ends.
  return {"status", "reason", "skip_downstream", "keep_outputs", "retry_after"};
}

result<outcome_kind> read_outcome_kind(const boost::json::object& fields) {
  const auto* value = fields.if_contains("status");
  const auto name = value != nullptr ? lower(outcome_string(*value).value_or("")) : "succeeded";
  if (name == "succeeded")
    return outcome_kind::succeeded;
  if (name == "skipped")
    return outcome_kind::skipped;
  if (name == "rescheduled")
    return outcome_kind::rescheduled;
  return bad_request("status must be succeeded, skipped or rescheduled");
}

status read_outcome_delay(std::string_view name, const boost::json::value& value,
                          std::int64_t max_ms, std::int64_t& out) {
  double ms = -1;
  if (const auto written = outcome_string(value)) {
    ms = static_cast<double>(whole_duration_ms(*written).value_or(-1));
  } else {
    const auto digits = model::to_text(value);
    std::from_chars(digits.data(), digits.data() + digits.size(), ms);
    ms *= 1000;
  }
  if (ms < 0 || ms > static_cast<double>(max_ms))
    return bad_request(fmt::format(
      R"({} must be seconds from 0 to {}, or a duration such as "5min")", name, max_ms / 1000));
  out = std::llround(ms);
  return unit{};
}

status read_call_time(const boost::json::value& value, time_ms now, reported_outcome& out) {
  // Anything earlier is a time in seconds, which would make the step spin.
  constexpr time_ms year_1973_ms = 100'000'000'000;
  const auto* time = value.if_int64();
  if (time == nullptr || *time < year_1973_ms || *time > now + policy::timeout_max_ms)
    return bad_request("at must be whole milliseconds since 1970, at most 120 days from now");
  out.delay_ms = std::max<std::int64_t>(*time - now, 0);
  return unit{};
}

status read_call_state(const boost::json::value& value, reported_outcome& out) {
  out.state_json = model::to_text(value);
  if (out.state_json.size() > call_state_max_bytes)
    return bad_request(fmt::format("state has {} bytes as JSON, but the limit is {}",
                                   out.state_json.size(), call_state_max_bytes));
  return unit{};
}

status read_skipped_steps(const boost::json::value& value, reported_outcome& out) {
  const auto* ids = value.if_array();
  const auto is_id = [](const auto& id) { return outcome_string(id).has_value(); };
  if (ids == nullptr || !std::all_of(ids->begin(), ids->end(), is_id))
    return bad_request("skip_downstream must be a list of step IDs");
  out.skip_downstream.reserve(ids->size());
  for (const auto& id : *ids)
    out.skip_downstream.emplace_back(outcome_string(id).value_or(""));
  return unit{};
}

status read_outcome_field(std::string_view name, const boost::json::value& value, time_ms now,
                          reported_outcome& out) {
  if (name == outcome_guard_key)
    return unit{};
  if (const auto known = outcome_fields(out.kind); std::ranges::count(known, name) == 0)
    return bad_request(fmt::format("unexpected field [{}]; this outcome takes {}",
                                   reported_line(name, 100), fmt::join(known, ", ")));
  if (name == "after")
    return read_outcome_delay(name, value, policy::timeout_max_ms, out.delay_ms);
  if (name == "at")
    return read_call_time(value, now, out);
  if (value.is_null() || name == "status")
    return unit{};
  if (name == "state")
    return read_call_state(value, out);
  if (name == "skip_downstream")
    return read_skipped_steps(value, out);
  if (name == "retry_after")
    return read_outcome_delay(name, value, policy::retry_wait_max_s * 1000,
                              out.retry_after_ms.emplace());
  if (name == "keep_outputs") {
    out.keep_outputs = value.is_bool() && value.get_bool();
    return value.is_bool() ? status{unit{}} : bad_request("keep_outputs must be true or false");
  }
  const auto reason = outcome_string(value);
  out.reason = reported_line(reason.value_or(""), outcome_reason_max_bytes);
  return reason ? status{unit{}} : bad_request("reason must be a string");
}

status check_reschedule(const boost::json::object& fields, const reported_outcome& read) {
  if (fields.contains("after") == fields.contains("at"))
    return bad_request("a rescheduled step needs either after or at");
  auto rest = read.outputs_json;
  extract_warnings(rest);
  if (rest.empty())
    return unit{};
  // Outputs would become params of the next call, and results of a step that may never finish.
  if (const auto outputs = params::outputs_from_json(rest, 0, nullptr, {});
      !outputs || !outputs->empty())
    return bad_request("a rescheduled call cannot have outputs; pass them on in state");
  return unit{};
}

} // namespace

result<std::optional<reported_outcome>> read_reported_outcome(std::string_view outputs_json,
                                                              bool has_failed, time_ms now) {
  auto parsed = parse_outputs_naming(outputs_json, outcome_key);
  if (!parsed)
    return std::optional<reported_outcome>{};
  auto* outputs = &parsed->get_object();
  if (const auto* typed = outputs->if_contains("params");
      typed != nullptr && typed->is_object() && typed->get_object().contains(outcome_key))
    return bad_request("it must be beside params, not inside");
  if (!outputs->contains(outcome_key))
    return std::optional<reported_outcome>{};
  const auto value = std::move(outputs->at(outcome_key));
  outputs->stable_erase(outcome_key);
  const auto* fields = value.if_object();
  if (fields == nullptr)
    return bad_request(R"(expected an object such as {"status": "skipped"})");
  const auto kind = TUTTI_TRY(has_failed ? outcome_kind::failed : read_outcome_kind(*fields));
  reported_outcome out{.kind = kind};
  if (auto rest = model::to_text(*parsed); rest != "{}" && rest != R"({"params":{}})")
    out.outputs_json = std::move(rest);
  for (const auto& field : *fields)
    TUTTI_TRY(read_outcome_field(field.key(), field.value(), now, out));
  TUTTI_TRY(out.kind == outcome_kind::rescheduled ? check_reschedule(*fields, out) : unit{});
  return std::optional{std::move(out)};
}

std::string without_output(std::string outputs_json, std::string_view name) {
  auto parsed = parse_outputs_naming(outputs_json, name);
  if (!parsed)
    return outputs_json;
  parsed->get_object().stable_erase(name);
  return model::to_text(*parsed);
}

} // namespace tutti::engine
