#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <tutti/client/inspect.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

// This directory is the public interface of the C++ client; client.hpp is its entry point.
//
// This file has the basic messages of the C++ client: pushing workflows, starting, restarting and
// stopping runs, sending signals, and reading results. A program sends one to the client actor
// (client.hpp) as a CAF request, and gets the struct that is declared after it, or an error. The
// client repeats requests after a lost connection, so each change carries a request ID or a run
// number that makes it count once. More messages are in operations.hpp.
namespace tutti::client {

/// JSON text, for values that are no scalars. Among the params of a run, an object with the field
/// `type` or `literal` is a definition: `{"type": "STRING", "value": "$RUN_DATE"}`. Only in its
/// `value` does `$` start a reference.
struct json {
  std::string text;
};

using value = std::variant<std::string, std::int64_t, double, bool, json>;
using values = std::map<std::string, value, std::less<>>;

struct run_name {
  std::string workflow;
  std::int64_t instance = 0;
  std::int64_t run = 0; ///< in reads, 0 is the latest

  bool operator==(const run_name&) const = default;
};

/// The response to a request that returns no data.
struct accepted {};

// A `request_id` is any text. Requests with the same one count once for their workflow or signal.
// Without one the library makes one, which covers its own repeats.
// A `plan_id` is from a `dry_run` of the same message. If that plan or an `expected_` member no
// longer holds, the request fails with `errc::conflict` and changes nothing.

struct push {
  std::string definition; ///< YAML or JSON
  std::string request_id{};
  std::string plan_id{};
  std::optional<std::int64_t> expected_version{}; ///< the latest one; 0: there is none
};

struct pushed {
  std::string workflow;
  std::int64_t version = 0;
};

struct start {
  std::string workflow;
  values params{};
  std::string request_id{};
  std::string version = "default";
};

/// Makes the next run of an instance that has ended.
struct restart {
  std::string workflow;
  std::int64_t instance = 0;
  values params{};
  std::string request_id{};
  bool from_beginning = false; ///< else steps that have succeeded do not run again
  std::string plan_id{};
  std::optional<std::int64_t> expected_run{}; ///< the latest one of the instance
  /// Finished steps that must not run again, although their params have changed.
  std::vector<std::string> keep{};
};

struct started {
  run_name run;
  /// The request ID was known already, possibly from a retry of the library.
  bool repeated = false;
  /// Log these. They name params that are probably misspelled, for example.
  std::vector<std::string> warnings{};
};

/// Stops a run. The run's number is required, so that a retry never stops a later run.
struct stop {
  run_name run;
  bool kill = false; ///< it ends as FAILED, not STOPPED
  std::string plan_id{};
};

/// Asks what a message would do, and changes nothing.
struct dry_run {
  std::variant<push, restart, stop> action;
};

struct plan {
  std::string id;
  std::string summary;
  std::vector<std::string> warnings;
  json document; ///< the `ActionPlan` or `PushPlan` of the REST API
};

/// Events without a `request_id` count once if their name and params are equal.
struct send_signal {
  std::string name;
  values params{}; ///< texts and integers
  std::string request_id{};
  values payload{};
};

struct signal_sent {
  std::int64_t number = 0;
  bool repeated = false; ///< the event existed, maybe from a retry of the library
};

struct read_run {
  run_name run;
  std::chrono::milliseconds wait{0}; ///< for its end; a minute at most
  bool status_only = false;          ///< leaves out the params and most of the document
};

struct run_info {
  run_name run;
  std::string status; ///< as in the REST API: `IN_PROGRESS`, `SUCCEEDED` …
  values params;
  json document; ///< all that the REST API tells
};

/// Reads the latest attempt. If it has finished, this downloads up to 256 MiB of large values.
struct read_step {
  run_name run;
  std::string step;
  bool keep_references = false; ///< leaves large values as strings that start with `tutti-blob:`
};

struct step_info {
  std::int64_t attempt = 0;
  std::string status;
  values params; ///< with its outputs
  json document;
};

/// What a run, or one of its steps, waits for.
struct ask_why {
  run_name run;
  std::string step{};
};

struct reasons {
  std::vector<std::string> sentences;
  json document;
};

template <class Inspector, std::same_as<value> Value>
typename Inspector::result_type inspect(Inspector& inspector, Value& content) {
  return inspection::visit_fields(inspector, content);
}

TUTTI_CLIENT_FIELDS(json, x.text);
TUTTI_CLIENT_FIELDS(run_name, x.workflow, x.instance, x.run);
TUTTI_CLIENT_FIELDS(accepted);
TUTTI_CLIENT_FIELDS(push, x.definition, x.request_id, x.plan_id, x.expected_version);
TUTTI_CLIENT_FIELDS(pushed, x.workflow, x.version);
TUTTI_CLIENT_FIELDS(start, x.workflow, x.params, x.request_id, x.version);
TUTTI_CLIENT_FIELDS(restart, x.workflow, x.instance, x.params, x.request_id, x.from_beginning,
                    x.plan_id, x.expected_run, x.keep);
TUTTI_CLIENT_FIELDS(started, x.run, x.repeated, x.warnings);
TUTTI_CLIENT_FIELDS(stop, x.run, x.kill, x.plan_id);
TUTTI_CLIENT_FIELDS(dry_run, x.action);
TUTTI_CLIENT_FIELDS(plan, x.id, x.summary, x.warnings, x.document);
TUTTI_CLIENT_FIELDS(send_signal, x.name, x.params, x.request_id, x.payload);
TUTTI_CLIENT_FIELDS(signal_sent, x.number, x.repeated);
TUTTI_CLIENT_FIELDS(read_run, x.run, x.wait, x.status_only);
TUTTI_CLIENT_FIELDS(run_info, x.run, x.status, x.params, x.document);
TUTTI_CLIENT_FIELDS(read_step, x.run, x.step, x.keep_references);
TUTTI_CLIENT_FIELDS(step_info, x.attempt, x.status, x.params, x.document);
TUTTI_CLIENT_FIELDS(ask_why, x.run, x.step);
TUTTI_CLIENT_FIELDS(reasons, x.sentences, x.document);

} // namespace tutti::client
