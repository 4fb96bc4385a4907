#include "actors/api/workers/poll_json.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/rules/job/reported_outcome.hpp"
#include "runtime/engine/rules/job/worker.hpp"
#include "runtime/model/artifact.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/json/append.hpp"
#include "runtime/model/names/worker_type.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <limits>

// The JSON of the worker protocol (docs/reference/workers.md). In one poll, a worker reports on its
// jobs and requests more. The response has a receipt for each report, the jobs to stop, and new
// jobs. A job is identified by its name and its fencing token.
//
// Workers are written by others, in any language, so the request is read strictly: an unknown field
// or a value out of range rejects the whole poll, with the field's name. The response is appended
// as text, which avoids parsing the params of each job again.
namespace tutti::http {

namespace json = boost::json;

namespace {

constexpr std::int64_t poll_batch_max = 1000;
constexpr std::size_t reported_id_max = 1000;
constexpr std::size_t reported_artifacts_max = std::size_t{256} << 10U;
constexpr auto any_reported_size = std::numeric_limits<std::size_t>::max();
constexpr auto any_reported_number = std::numeric_limits<std::int64_t>::max();

/// In the order of `engine::report_status` and `engine::report_verdict`.
constexpr std::array<std::string_view, 6> report_status_names{"running",        "succeeded",
                                                              "user_failed",    "platform_failed",
                                                              "fatally_failed", "released"};
constexpr std::array<std::string_view, 4> report_verdict_names{"accepted", "stop", "refused",
                                                               "retry"};

/// Reads the fields of one JSON object. An invalid field reads as absent, and `mistake` keeps the
/// first error, so callers check once at the end. A null counts as absent.
class poll_members {
public:
  poll_members(const json::value& x, std::initializer_list<std::string_view> known)
    : members_(x.if_object()) {
    if (!members_) {
      expect(*known.begin(), "an object with this field");
      return;
    }
    for (const auto& member : *members_) {
      const std::string_view name = member.key();
      if (!mistake_.empty() || std::find(known.begin(), known.end(), name) != known.end())
        continue;
      mistake_.append(name.substr(0, engine::worker_name_max))
        .append(": unknown field, expected one of");
      for (const auto one : known)
        mistake_.append(" ").append(one);
    }
  }

  const json::value* find(std::string_view name) const {
    const auto* found = members_ ? members_->if_contains(name) : nullptr;
    return found && !found->is_null() ? found : nullptr;
  }

  /// Records that the field `name` is invalid and should be `what`, unless there is an earlier
  /// error.
  void expect(std::string_view name, const std::string& what) {
    if (mistake_.empty())
      mistake_.append(name).append(": expected ").append(what);
  }

  std::optional<std::int64_t> number(std::string_view name, std::int64_t least, std::int64_t most) {
    const auto* x = find(name);
    if (x && x->is_int64() && x->get_int64() >= least && x->get_int64() <= most)
      return x->get_int64();
    if (x)
      expect(name, "an integer from " + std::to_string(least)
                     + (most == any_reported_number ? "" : " to " + std::to_string(most)));
    return std::nullopt;
  }

  std::optional<std::string> text(std::string_view name, std::size_t bytes_max) {
    return text_of(name, find(name), bytes_max);
  }

  std::optional<std::string> text_of(std::string_view name, const json::value* x,
                                     std::size_t bytes_max) {
    // The parser keeps an exact number as a marked string, which must not pass as text.
    if (x && x->is_string() && model::exact_digits(*x).empty()
        && x->get_string().size() <= bytes_max)
      return std::string{x->get_string()};
    if (x)
      expect(name, bytes_max == any_reported_size
                     ? "text"
                     : "text of at most " + std::to_string(bytes_max) + " bytes");
    return std::nullopt;
  }

  const json::array& list(std::string_view name, std::size_t count_max) {
    static const json::array none;
    const auto* x = find(name);
    if (x && x->is_array() && x->get_array().size() <= count_max)
      return x->get_array();
    if (x)
      expect(name, count_max == any_reported_size
                     ? "a list"
                     : "a list of at most " + std::to_string(count_max));
    return none;
  }

  /// The JSON text of an object field. Empty if the field is absent or the object has no fields.
  std::string object_text(std::string_view name) {
    const auto* x = find(name);
    if (x && !x->is_object())
      expect(name, "an object");
    return x && x->is_object() && !x->get_object().empty() ? model::to_text(*x) : std::string{};
  }

  const std::string& mistake() const { return mistake_; }

private:
  const json::object* members_;
  std::string mistake_;
};

void read_reported_progress(poll_members& in, engine::worker_report& out) {
  if (const auto* x = in.find("progress")) {
    const auto is_number = x->is_number() || !model::exact_digits(*x).empty();
    const auto part = is_number ? std::strtod(model::to_text(*x).c_str(), nullptr) : -1;
    if (part >= 0 && part <= 1)
      out.progress_permille = std::lround(part * 1000);
    else
      in.expect("progress", "a number from 0 to 1");
  }
  out.seq = in.number("seq", 1, any_reported_number).value_or(0);
  out.external_id = in.text("external_id", reported_id_max);
  out.message = in.text("message", any_reported_size).value_or("");
  for (const auto& line : in.list("log", any_reported_size)) {
    const auto text = in.text_of("log", &line, any_reported_size).value_or("");
    out.log.append(text).append(text.ends_with('\n') ? "" : "\n");
  }
}

/// A job that has not succeeded may report outputs only if it has failed and they have a valid
/// `tutti_outcome`.
void check_outputs_without_success(poll_members& in, const engine::worker_report& report) {
  const auto read = engine::read_reported_outcome(report.outputs_json, true, 0);
  if (!read)
    in.expect("outputs", "a valid tutti_outcome; " + read.error().message);
  else if (!*read || report.status == engine::report_status::running
           || report.status == engine::report_status::released)
    in.expect("outputs",
              "them only with the status succeeded, or with a failure and tutti_outcome");
}

void read_reported_result(poll_members& in, engine::worker_report& out) {
  const auto name = lower(in.text("status", any_reported_size).value_or("running"));
  const auto* found = std::find(report_status_names.begin(), report_status_names.end(), name);
  if (found == report_status_names.end())
    return in.expect(
      "status", "running, succeeded, user_failed, platform_failed, fatally_failed or released");
  out.status = static_cast<engine::report_status>(found - report_status_names.begin());
  out.outputs_json = in.object_text("outputs");
  if (!out.outputs_json.empty() && out.status != engine::report_status::succeeded)
    check_outputs_without_success(in, out);
  out.artifacts_json = in.object_text("artifacts");
  if (out.artifacts_json.empty())
    return;
  if (out.status == engine::report_status::running)
    in.expect("artifacts", "them only with the end of the job");
  else if (out.artifacts_json.size() > reported_artifacts_max)
    in.expect("artifacts", "at most " + std::to_string(reported_artifacts_max) + " bytes");
  else if (const auto read = model::from_json<model::artifact_map>(*in.find("artifacts")); !read)
    in.expect("artifacts", "names and objects; " + read.error().message);
}

result<jobs::step_report> read_step_report(const json::value& x) {
  poll_members in{x,
                  {"job", "fence", "status", "outputs", "artifacts", "progress", "message", "log",
                   "seq", "external_id"}};
  jobs::step_report out;
  if (auto step = engine::parse_job_name(in.text("job", reported_id_max).value_or("")))
    out.step = std::move(*step);
  else
    in.expect("job", "the name that came with the job, such as orders/7/1/lookup");
  out.what.fence = in.number("fence", 1, any_reported_number).value_or(0);
  if (out.what.fence == 0)
    in.expect("fence", "the number that came with the job");
  read_reported_progress(in, out.what);
  read_reported_result(in, out.what);
  if (!in.mistake().empty())
    return bad_request(in.mistake());
  return out;
}

/// Appends a field. `label` is all the JSON that precedes the value, such as `,"fence":`.
void append_poll_member(std::string& to, std::string_view label, std::int64_t number) {
  model::append_json(to.append(label), number);
}

void append_poll_member(std::string& to, std::string_view label, std::string_view text) {
  model::append_text(to.append(label), text);
}

/// Starts the next object of a list with a *ticket*: the job's name and its fencing token. The
/// caller closes the object.
void open_ticket(std::string& to, const engine::entity_id& step, std::int64_t fence) {
  if (to.back() != '[')
    to += ',';
  append_poll_member(to, R"({"job":)", engine::job_name(step));
  append_poll_member(to, R"(,"fence":)", fence);
}

void append_handed_job(std::string& to, const actors::handed_job& x, std::int64_t lease_ms) {
  const auto& job = x.job;
  open_ticket(to, job.step, job.fence);
  append_poll_member(to, R"(,"lease_ms":)", lease_ms);
  append_poll_member(to, R"(,"workflow_id":)", job.step.workflow_id);
  append_poll_member(to, R"(,"workflow_instance_id":)", job.step.instance_id);
  append_poll_member(to, R"(,"workflow_run_id":)", job.step.run_id);
  append_poll_member(to, R"(,"step_id":)", job.step.step_id);
  append_poll_member(to, R"(,"step_attempt_id":)", job.attempt);
  const auto& source = job.credentials;
  append_poll_member(to, R"(,"owner":)", source.owner);
  append_poll_member(to, R"(,"defining_workflow_id":)", source.workflow_id);
  append_poll_member(to, R"(,"defining_instance_id":)",
                     source.instance_id != 0 ? source.instance_id : job.step.instance_id);
  if (!job.external_id.empty())
    append_poll_member(to, R"(,"external_id":)", job.external_id);
  if (!x.secrets.empty()) {
    json::object secrets;
    for (const auto& [name, value] : x.secrets)
      secrets[name] = value;
    to.append(",\"secrets\":").append(model::to_text(secrets));
  }
  to.append(",\"params\":").append(job.params_json).append("}");
}

} // namespace

result<actors::poll_request> read_poll(const std::string& type, const json::value& body) {
  if (const auto violation = model::worker_type_flaw(type); !violation.empty())
    return bad_request("stepType: " + violation);
  poll_members in{body, {"worker", "capacity", "labels", "lease_ms", "take", "wait_ms", "reports"}};
  actors::poll_request out;
  out.demand = {.type = type,
                .worker = in.text("worker", engine::worker_name_max).value_or(""),
                .capacity = in.number("capacity", 1, 10'000).value_or(1),
                .lease_ms = in.number("lease_ms", 500, 3'600'000).value_or(30'000),
                .take = in.number("take", 0, poll_batch_max).value_or(poll_batch_max),
                .wait_ms = in.number("wait_ms", 0, 60'000).value_or(0)};
  if (out.demand.worker.empty())
    in.expect("worker", "a name that no other process uses");
  auto& labels = out.demand.labels;
  for (const auto& label : in.list("labels", engine::worker_labels_max))
    labels.push_back(in.text_of("labels", &label, engine::worker_name_max).value_or(""));
  std::sort(labels.begin(), labels.end());
  const auto& reports = in.list("reports", poll_batch_max);
  if (!in.mistake().empty())
    return bad_request(in.mistake());
  out.reports.reserve(reports.size());
  for (const auto& one : reports) {
    auto report = read_step_report(one);
    if (!report)
      return bad_request("reports[" + std::to_string(out.reports.size()) + "]."
                         + report.error().message);
    out.reports.push_back(std::move(*report));
  }
  return out;
}

/// Written as text, since the params of a job are JSON already.
std::string poll_text(const actors::poll_response& x, std::int64_t lease_ms) {
  std::string out = "{\"receipts\":[";
  for (const auto& [ticket, receipt] : x.receipts) {
    open_ticket(out, ticket.step, ticket.fence);
    // A verdict that this release does not know is sent as `retry`.
    const auto verdict = std::min(receipt.verdict, engine::report_verdict::retry);
    append_poll_member(out, R"(,"verdict":)",
                       report_verdict_names[static_cast<std::size_t>(verdict)]);
    if (!receipt.message.empty())
      append_poll_member(out, R"(,"message":)", receipt.message);
    out += '}';
  }
  out += "],\"stop\":[";
  for (const auto& ticket : x.stop) {
    open_ticket(out, ticket.step, ticket.fence);
    out += '}';
  }
  out += "],\"jobs\":[";
  for (const auto& one : x.handed)
    append_handed_job(out, one, lease_ms);
  out += "]}";
  return out;
}

} // namespace tutti::http
