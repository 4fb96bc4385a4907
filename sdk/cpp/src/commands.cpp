#include "sdk/cpp/src/commands.hpp"

#include "actors/transport/http_client/percent_encode.hpp"
#include "runtime/base/invariant.hpp"
#include "runtime/base/md5.hpp"
#include "runtime/base/text.hpp"

#include "sdk/cpp/src/documents.hpp"

#include <algorithm>

// Turns the client's basic messages into REST requests, and their responses into results. The
// channel may send a request twice, so each change is made idempotent here: pushes, starts and
// restarts carry a request ID, and a stop names its run. If a repeated start is rejected, the
// request ID is looked up, because the first attempt may have succeeded.
namespace tutti::client {

namespace {

/// Makes a response handler that passes an error to `then` unchanged, and otherwise passes what
/// `read(parsed JSON, raw text)` returns.
template <class T, class Read>
channel::on_result reading(const reply_to<T>& then, Read read) {
  return [then, read](const call_result& got) {
    if (got)
      then(read(parse_document(*got), *got));
    else
      then(got.error());
  };
}

bool is_duplicate(const document& answer) {
  return text_in(answer, "status") == "DUPLICATED";
}

std::vector<std::string> warnings_in(const document& response) {
  std::vector<std::string> warnings;
  for (const auto& warning : list_in(response, "warnings"))
    if (warning.is_string())
      warnings.emplace_back(warning.get_string());
  return warnings;
}

/// Sends a start or restart. If the channel has repeated the request, the second copy may be
/// rejected because of the first: a restart, for example, finds its own run in progress. So after a
/// rejection or a duplicate, the request ID is looked up, and a run that it has started counts as
/// success.
void make_run(channel& by, const std::string& workflow, const link::service_request& request,
              const std::string& request_id, const reply_to<started>& then) {
  const auto lookup = path_of(workflow) + "/requests/" + request_id;
  by.call(request, [&by, lookup, then](const call_result& got) {
    if (got) {
      if (const auto answer = parse_document(*got); !is_duplicate(answer))
        return then(started{run_in(answer), false, warnings_in(answer)});
    } else if (got.error() != errc::bad_request && got.error() != errc::conflict) {
      return then(got.error());
    }
    by.call({0, "GET", lookup}, [got, then](const call_result& known) {
      if (known)
        then(started{run_in(parse_document(*known)), true,
                     warnings_in(got ? parse_document(*got) : document{})});
      else
        // If the lookup shows no run, the original rejection stands. Report the lookup's own error
        // if there was no rejection, or if the lookup could not be made.
        then(got || known.error() == errc::unavailable ? known.error() : got.error());
    });
  });
}

std::string with_dashes(std::string digits) {
  for (const auto at : {8U, 13U, 18U, 23U})
    digits.insert(at, "-");
  return digits;
}

/// A push, restart or stop: the requests that support a dry run and preconditions.
struct planned_request {
  link::service_request request;

  void add_option(const std::string& name, const std::string& text) {
    request.target += (request.target.find('?') == std::string::npos ? "?" : "&") + name + "="
                      + percent_encode(text);
  }

  void add_preconditions(const std::string& plan_id, const std::string& name = {},
                         std::optional<std::int64_t> expected = {}) {
    if (!plan_id.empty())
      add_option("plan_id", plan_id);
    if (expected)
      add_option(name, std::to_string(*expected));
  }
};

caf::expected<planned_request> request_for(const push& x) {
  const auto text = x.definition.substr(x.definition.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  // YAML may start with a brace too, but its first key is usually not quoted.
  const auto head = trimmed(text);
  const auto is_json = head.starts_with('{') && trimmed(head.substr(1)).starts_with('"');
  const std::string path = is_json ? "/api/v3/workflows" : "/api/v3/workflows/yaml";
  planned_request out{{0, "POST", path + "?request_id=" + request_uuid(x.request_id), text,
                       is_json ? "application/json" : "application/yaml"}};
  out.add_preconditions(x.plan_id, "expected_version", x.expected_version);
  return out;
}

caf::expected<planned_request> request_for(const restart& x) {
  if (const auto why = check_given("workflow", x.workflow))
    return why;
  boost::json::object body{{"restart_policy", x.from_beginning ? "RESTART_FROM_BEGINNING"
                                                               : "RESTART_FROM_INCOMPLETE"},
                           {"request_id", request_uuid(x.request_id)}};
  if (const auto why = put_values(body, "run_params", x.params, value_form::literal))
    return why;
  if (!x.keep.empty())
    body["keep"] = boost::json::array(x.keep.begin(), x.keep.end());
  planned_request out{{0, "POST",
                       path_of(x.workflow, x.instance) + "/actions/restart?validate=true",
                       serialize(body)}};
  out.add_preconditions(x.plan_id, "expected_run_id", x.expected_run);
  return out;
}

caf::expected<planned_request> request_for(const stop& x) {
  if (const auto why = check_given("run.workflow", x.run.workflow))
    return why;
  if (x.run.run <= 0)
    return make_error(errc::bad_request, "a stop needs the number of its run, so that a "
                                         "repeat cannot hit a later one; read_run tells it");
  planned_request out{{0, "PUT", path_of(x.run) + (x.kill ? "/actions/kill" : "/actions/stop")}};
  out.add_preconditions(x.plan_id);
  return out;
}

} // namespace

std::string path_of(const std::string& workflow) {
  return "/api/v3/workflows/" + percent_encode(workflow);
}

std::string path_of(const std::string& workflow, std::int64_t instance) {
  return path_of(workflow) + "/instances/" + std::to_string(instance);
}

std::string path_of(const run_name& x) {
  return path_of(x.workflow, x.instance) + "/runs/"
         + (x.run == 0 ? "latest" : std::to_string(x.run));
}

caf::error check_given(const std::string& member, const std::string& text) {
  return text.empty() ? make_error(errc::bad_request, "the member '" + member + "' is empty")
                      : caf::error{};
}

std::string request_uuid(const std::string& supplied) {
  if (supplied.empty()) {
    const auto random = link::make_secret();
    invariant(random.has_value(), "there are random numbers");
    return with_dashes(*random);
  }
  auto digits = lower(supplied);
  std::erase_if(digits, [](char c) { return !is_digit(c) && (c < 'a' || c > 'f'); });
  const auto is_uuid = digits.size() == 32 && with_dashes(digits) == lower(supplied);
  return with_dashes(is_uuid ? digits : md5_hex(supplied));
}

void perform(channel& by, const push& x, const reply_to<pushed>& then) {
  const auto read = [](const document& answer, const std::string&) {
    const auto& about = member_of(member_of(answer, "workflow_definition"), "metadata");
    return pushed{text_in(about, "workflow_id"), number_in(about, "workflow_version_id")};
  };
  by.call(request_for(x)->request, reading(then, read));
}

void perform(channel& by, const start& x, const reply_to<started>& then) {
  if (const auto why = check_given("workflow", x.workflow))
    return then(why);
  if (const auto why = check_given("version", x.version))
    return then(why);
  const auto request_id = request_uuid(x.request_id);
  boost::json::object body{{"initiator", boost::json::object{{"type", "manual"}}},
                           {"request_id", request_id}};
  if (const auto why = put_values(body, "run_params", x.params, value_form::literal))
    return then(why);
  const auto target = path_of(x.workflow) + "/versions/" + percent_encode(x.version)
                      + "/actions/start?validate=true";
  make_run(by, x.workflow, {0, "POST", target, serialize(body)}, request_id, then);
}

void perform(channel& by, const restart& x, const reply_to<started>& then) {
  auto named = x;
  named.request_id = request_uuid(x.request_id);
  const auto planned = request_for(named);
  if (!planned)
    return then(planned.error());
  make_run(by, x.workflow, planned->request, named.request_id, then);
}

void perform(channel& by, const stop& x, const reply_to<accepted>& then) {
  const auto planned = request_for(x);
  if (!planned)
    return then(planned.error());
  by.call(planned->request,
          reading(then, [](const document&, const std::string&) { return accepted{}; }));
}

void perform(channel& by, const dry_run& x, const reply_to<plan>& then) {
  auto planned = std::visit([](const auto& action) { return request_for(action); }, x.action);
  if (!planned)
    return then(planned.error());
  planned->add_option("dry_run", "true");
  const auto read = [](const document& answer, const std::string& text) {
    return plan{
      text_in(answer, "plan_id"), text_in(answer, "summary"), warnings_in(answer), {text}};
  };
  by.call(planned->request, reading(then, read));
}

void perform(channel& by, const send_signal& x, const reply_to<signal_sent>& then) {
  if (const auto why = check_given("name", x.name))
    return then(why);
  boost::json::object body{{"name", x.name}};
  // The request ID is sent unchanged, so that an event has the same identity in all clients.
  if (!x.request_id.empty())
    body["request_id"] = x.request_id;
  auto why = put_values(body, "params", x.params, value_form::plain);
  if (!why)
    why = put_values(body, "payload", x.payload, value_form::plain);
  if (why)
    return then(why);
  by.call({0, "POST", "/api/v3/signals?strict=true&existing=true", serialize(body)},
          reading(then, [](const document& answer, const std::string&) {
            return signal_sent{number_in(answer, "seq_id"), member_of(answer, "repeated") == true};
          }));
}

void perform(channel& by, const read_run& x, const reply_to<run_info>& then) {
  if (const auto why = check_given("run.workflow", x.run.workflow))
    return then(why);
  const auto wait = std::clamp(x.wait, milliseconds{0}, milliseconds{60'000});
  const auto target = path_of(x.run) + (x.status_only ? "/status" : "")
                      + "?wait_ms=" + std::to_string(wait.count());
  const auto read = [](const document& answer, const std::string& text) {
    return run_info{run_in(answer),
                    text_in(answer, "status"),
                    to_values(member_of(answer, "params"), value_form::typed),
                    {text}};
  };
  by.call({0, "GET", target}, reading(then, read), wait);
}

void perform(channel& by, const read_step& x, const reply_to<step_info>& then) {
  if (const auto why = check_given("run.workflow", x.run.workflow))
    return then(why);
  if (const auto why = check_given("step", x.step))
    return then(why);
  const auto step = "/steps/" + percent_encode(x.step);
  const auto target = x.run.run == 0 ? path_of(x.run.workflow, x.run.instance) + step
                                     : path_of(x.run) + step + "/attempts/latest";
  by.call({0, "GET", target}, [&by, then, keeps = x.keep_references](const call_result& got) {
    if (!got)
      return then(got.error());
    const auto answer = parse_document(*got);
    const auto& state = member_of(answer, "runtime_state");
    step_info info{number_in(answer, "step_attempt_id"),
                   text_in(state, "status"),
                   to_values(member_of(answer, "params"), value_form::typed),
                   {*got}};
    if (keeps || number_in(state, "end_time") == 0)
      return then(std::move(info));
    load_large_values(by, std::move(info), then);
  });
}

void perform(channel& by, const ask_why& x, const reply_to<reasons>& then) {
  if (const auto why = check_given("run.workflow", x.run.workflow))
    return then(why);
  const auto step = x.step.empty() ? "" : "/steps/" + percent_encode(x.step);
  by.call({0, "GET", path_of(x.run) + step + "/why"},
          reading(then, [](const document& answer, const std::string& text) {
            reasons out{{}, {text}};
            for (const auto& reason : list_in(answer, "reasons"))
              out.sentences.push_back(text_in(reason, "message"));
            return out;
          }));
}

} // namespace tutti::client
