// A service that tests steer: each line of input is a JSON object that becomes a message to the
// client library, and each answer, change or job becomes a line of output.
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include "sdk/cpp/src/documents.hpp"
#include <tutti/client/client.hpp>

#include <iostream>
#include <mutex>

namespace {

using namespace tutti::client;
using boost::json::object;
using std::chrono::milliseconds;

void print(const object& line) {
  static std::mutex lock;
  const std::lock_guard guard{lock};
  std::cout << line << std::endl;
}

object failure(const caf::error& why) {
  return {{"error", why.code()}, {"message", describe(why)}, {"reason", reason_of(why)}};
}

object with_run(const run_name& x, object out) {
  out.insert({{"workflow_id", x.workflow},
              {"workflow_instance_id", x.instance},
              {"workflow_run_id", x.run}});
  return out;
}

object with_params(const values& x, object out) {
  put_values(out, "params", x, value_form::plain);
  return out;
}

std::vector<std::string> texts_in(const document& x, std::string_view name) {
  std::vector<std::string> out;
  for (const auto& one : list_in(x, name))
    out.emplace_back(one.as_string());
  return out;
}

values values_in(const document& x, std::string_view name) {
  return to_values(member_of(x, name), value_form::plain);
}

job_id job_in(const document& x) {
  return {text_in(x, "job"), number_in(x, "fence")};
}

/// Subscribes and works. Untyped, so that one actor can be both.
class receiver : public caf::event_based_actor {
public:
  using caf::event_based_actor::event_based_actor;

  caf::behavior make_behavior() override {
    return {[](const run_changes& x) {
              boost::json::array all;
              for (const auto& one : x.changes)
                all.push_back(with_run(one.run, {{"status", one.status}}));
              boost::json::array signals;
              for (const auto& one : x.signals) {
                auto event = with_params(one.params, {{"name", one.name}, {"seq_id", one.number}});
                put_values(event, "payload", one.payload, value_form::plain);
                signals.push_back(event);
              }
              print({{"event", "changes"},
                     {"signals", signals},
                     {"feed", x.id},
                     {"changes", all},
                     {"cursor", x.cursor},
                     {"missed", x.missed}});
            },
            [](const ended& x) {
              print({{"event", "ended"}, {"why", failure(x.why)}});
            },
            [](const stop_job& x) {
              print({{"event", "stop"}, {"job", x.id.name}, {"lost", x.lost}});
            },
            [this](const job& x) {
              print(with_params(x.params, with_run(x.run, {{"event", "job"},
                                                           {"job", x.id.name},
                                                           {"fence", x.id.fence},
                                                           {"attempt", x.attempt},
                                                           {"external_id", x.external_id}})));
              return jobs_[x.id] = make_response_promise();
            },
            [this](const std::string& line) { finish(parse_document(line)); }};
  }

  void on_exit() override { jobs_.clear(); }

private:
  void finish(const document& x) {
    job_result out{static_cast<job_status>(number_in(x, "status")), values_in(x, "outputs"),
                   values_in(x, "artifacts"), text_in(x, "message")};
    if (member_of(x, "broken") == true)
      out.outputs["broken"] = "\xFF";
    if (member_of(x, "latin1") == true)
      out.message += " in K\xF6ln";
    jobs_.extract(job_in(x)).mapped().deliver(out);
  }

  std::map<job_id, caf::response_promise> jobs_;
};

template <class Action>
caf::message action_or_dry_run(const document& x, Action action) {
  action.plan_id = text_in(x, "plan_id");
  return member_of(x, "dry_run") == true ? caf::make_message(dry_run{std::move(action)})
                                         : caf::make_message(std::move(action));
}

named_strings pairs_in(const document& x, std::string_view name) {
  named_strings out;
  for (const auto& [key, text] : values_in(x, name))
    out.emplace_back(key, std::get<std::string>(text));
  return out;
}

caf::message operation_of(const document& x) {
  using caf::make_message;
  const auto op = text_in(x, "op");
  const auto run = run_in(x);
  const auto step = text_in(x, "step");
  const auto path = text_in(x, "path");
  const auto query = pairs_in(x, "query");
  const auto cursor = text_in(x, "cursor");
  const auto params = values_in(x, "params");
  const milliseconds wait{number_in(x, "wait_ms")};
  if (op == "list")
    return make_message(list_page{path, query, cursor});
  if (op == "runs")
    return make_message(list_runs{query, cursor});
  if (op == "backfill")
    return make_message(start_backfill{run.workflow, text_in(x, "start"), text_in(x, "end"), params,
                                       values_in(x, "settings")});
  if (op == "read_backfill")
    return make_message(read_backfill{run.workflow, number_in(x, "backfill"), wait});
  if (op == "approvals")
    return make_message(list_approvals{query, cursor});
  if (op == "approve" || op == "reject")
    return make_message(
      answer_approval{{run, step, number_in(x, "attempt")}, op == "approve", params});
  if (op == "log")
    return make_message(
      read_log{.run = run, .step = step, .offset = number_in(x, "offset"), .wait = wait});
  if (op == "files")
    return make_message(list_files{run, step});
  if (op == "file")
    return make_message(
      read_file{{{}, {}, number_in(x, "size"), {}, path}, number_in(x, "offset")});
  if (op == "state")
    return make_message(read_state{run.workflow, text_in(x, "key")});
  if (op == "set_state")
    return make_message(
      write_state{run.workflow, text_in(x, "key"), params.at("value"), number_in(x, "version")});
  if (op == "delete_state")
    return make_message(write_state{run.workflow, text_in(x, "key"), std::nullopt});
  return make_message(api_call{op, path, query, text_in(x, "body"), pairs_in(x, "headers"),
                               member_of(x, "idempotent") == true});
}

object shown(const values& x) {
  return with_params(x, {});
}

object shown(const run_info& x) {
  return with_params(x.params, with_run(x.run, {{"status", x.status}}));
}

object shown(const approval& x) {
  return with_run(x.run, {{"step", x.step}, {"attempt", x.attempt}, {"prompt", x.prompt}});
}

object shown(const file_info& x) {
  return {{"name", x.name}, {"size", x.size}, {"path", x.path}};
}

template <class Element>
object shown(const page<Element>& x) {
  boost::json::array elements;
  for (const auto& one : x.elements)
    elements.push_back(shown(one));
  return {{"elements", elements}, {"cursor", x.cursor}};
}

caf::message message_of(const document& x, const caf::actor& to) {
  using caf::make_message;
  const auto op = text_in(x, "op");
  const auto run = run_in(x);
  const auto request_id = text_in(x, "request_id");
  const auto params = values_in(x, "params");
  if (op == "push")
    return action_or_dry_run(x, push{text_in(x, "definition"), request_id});
  if (op == "start")
    return make_message(start{run.workflow, params, request_id});
  if (op == "restart")
    return action_or_dry_run(x, restart{run.workflow, run.instance, params, request_id});
  if (op == "stop")
    return action_or_dry_run(x, stop{run});
  if (op == "signal")
    return make_message(send_signal{text_in(x, "name"), params, request_id});
  if (op == "run")
    return make_message(read_run{run, milliseconds{number_in(x, "wait_ms")}});
  if (op == "step")
    return make_message(read_step{run, text_in(x, "step")});
  if (op == "why")
    return make_message(ask_why{run, text_in(x, "step")});
  if (op == "subscribe")
    return make_message(subscribe{caf::actor_cast<subscriber>(to), run.workflow, text_in(x, "tag"),
                                  texts_in(x, "statuses"), text_in(x, "cursor"),
                                  text_in(x, "project"), member_of(x, "signals") == true});
  if (op == "work") {
    register_worker what{caf::actor_cast<worker>(to), text_in(x, "type"), number_in(x, "capacity"),
                         texts_in(x, "labels")};
    if (const auto lease_ms = number_in(x, "lease_ms"); lease_ms != 0)
      what.lease = milliseconds{lease_ms};
    return make_message(std::move(what));
  }
  if (op == "report")
    return make_message(
      report_job{job_in(x), 0.5, {}, texts_in(x, "log"), text_in(x, "external_id")});
  if (op == "cancel")
    return make_message(cancel{static_cast<std::uint64_t>(number_in(x, "feed"))});
  return operation_of(x);
}

/// Sends one request and prints its answer, whatever its type is.
class requester : public caf::event_based_actor {
public:
  requester(caf::actor_config& config, caf::actor to, std::int64_t id, caf::message what)
    : caf::event_based_actor(config),
      to_(std::move(to)),
      id_(id),
      what_(std::move(what)) {}

  caf::behavior make_behavior() override {
    const auto number = new_request_id(caf::message_priority::normal);
    to_->enqueue(ctrl(), number, what_, context());
    add_multiplexed_response_handler(
      number.response_id(),
      {[this](const caf::error& why) { tell(failure(why)); },
       [this](const accepted&) { tell({}); },
       [this](const pushed& x) {
         tell({{"version", x.version}});
       },
       [this](const started& x) {
         auto response = with_run(x.run, {{"repeated", x.repeated}});
         if (!x.warnings.empty())
           response["warnings"] = boost::json::value_from(x.warnings);
         tell(response);
       },
       [this](const plan& x) {
         tell({{"plan_id", x.id}, {"summary", x.summary}});
       },
       [this](const signal_sent& x) {
         tell({{"number", x.number}, {"repeated", x.repeated}});
       },
       [this](const run_info& x) { tell(shown(x)); },
       [this](const api_response& x) {
         tell({{"status", x.status}, {"body", x.body}});
       },
       [this](const page<values>& x) { tell(shown(x)); },
       [this](const page<run_info>& x) { tell(shown(x)); },
       [this](const page<approval>& x) { tell(shown(x)); },
       [this](const page<file_info>& x) { tell(shown(x)); },
       [this](const backfill_started& x) {
         tell({{"backfill", x.id}});
       },
       [this](const backfill_info& x) {
         tell({{"status", x.status}, {"total", x.total}, {"done", x.done}});
       },
       [this](const chunk& x) {
         tell({{"bytes", x.bytes}, {"offset", x.next_offset}, {"complete", x.complete}});
       },
       [this](const state_entry& x) {
         tell(with_params(x.content ? values{{"value", *x.content}} : values{},
                          {{"version", x.version}}));
       },
       [this](const step_info& x) {
         tell(with_params(x.params, {{"status", x.status}, {"attempt", x.attempt}}));
       },
       [this](const reasons& x) {
         tell({{"sentences", boost::json::value_from(x.sentences)}});
       },
       [this](const subscribed& x) {
         tell({{"feed", x.id}, {"cursor", x.cursor}});
       },
       [this](const registered& x) {
         tell({{"feed", x.id}});
       }});
    return {};
  }

private:
  void tell(const object& answer) const { print({{"id", id_}, {"answer", answer}}); }

  caf::actor to_;
  std::int64_t id_;
  caf::message what_;
};

} // namespace

int main() {
  std::string line;
  std::cin.tie(nullptr);
  std::getline(std::cin, line);
  const auto given = parse_document(line);
  caf::actor_system_config config;
  config.set("scheduler.policy", caf::atom("sharing"));
  caf::actor_system system{config};
  const auto tutti
    = connect(system, {texts_in(given, "nodes"), text_in(given, "file"), text_in(given, "token"),
                       milliseconds{number_in(given, "patience_ms")},
                       static_cast<std::size_t>(number_in(given, "requests_max")),
                       [](const std::string& x) {
                         print({{"event", "log"}, {"line", x}});
                       },
                       number_in(given, "edition") == 1 ? 1 : 2});
  print({{"id", 0}, {"answer", tutti ? object{} : failure(tutti.error())}});
  const auto to = system.spawn<receiver>();
  while (tutti && std::getline(std::cin, line)) {
    const auto x = parse_document(line);
    if (text_in(x, "op") == "finish")
      caf::anon_send(to, line);
    else
      system.spawn<requester>(caf::actor_cast<caf::actor>(*tutti), number_in(x, "id"),
                              message_of(x, to));
  }
  // The client has to end by itself once nothing needs it.
  caf::anon_send_exit(to, caf::exit_reason::user_shutdown);
}
