#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/step_types/python/python_launch.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Declares a step type once: its name, its settings, its checks, and how an attempt becomes a
/// command. The YAML reader, the JSON Schema, the push checks, the web form and the reference page
/// are derived from the descriptors, so they cannot disagree. A new type is a directory here with a
/// `describe` function, and a line in `registry.inc`.
namespace tutti::model::step_types {

/// What runs an attempt; see `runtime/engine/entities/step/executors.cpp`.
enum class executor_kind : std::uint8_t {
  immediate,
  timer,
  process,
  pod,
  http,
  worker,
  foreach_loop,
  while_loop,
  child_run,
  approval,
};

/// What the param `kubernetes` means for a type; see `runtime/engine/rules/job/pod_choice.hpp`.
enum class pod_support : std::uint8_t {
  none,
  /// The pod runs the step's command directly.
  plain,
  /// The pod runs an executor, which runs the step as it would on a host.
  executor,
  /// A plain pod, unless the step has a bundle or sets `kubernetes.executor`.
  optional_executor,
};

/// A param, or an entry of a map.
struct param_spec {
  std::string_view name{};
  /// Without a type, any value is accepted and passed on unchanged.
  std::optional<param_type> type = param_type::text;
  std::string_view help{}; ///< Markdown, without a final dot
  bool required = false;
  std::optional<value> default_value{};
  std::vector<std::string_view> choices{};
  /// The value is not searched for `$`, unless its map has `references: true`.
  bool verbatim = false;
  /// The value selects no program, file or host, so the `run` role may supply it.
  bool is_data = false;
  /// The `run` role may supply the numbers and dates in the value, as a backfill does.
  bool takes_dates = false;
  /// The string is an expression, whose syntax is checked when the definition is pushed.
  bool is_expression = false;
  /// The string names a connection, which each attempt gets as a file (connections.hpp).
  bool is_connection = false;
  bool in_form = true;               ///< the web form has a field for it
  std::vector<param_spec> entries{}; ///< of a map with fixed keys
};

struct command_inputs {
  const step& definition;
  /// The entries of the type's map: checked, converted to their types, and with defaults.
  const value_map& settings;
  const param_map& step_params; ///< evaluated
  const param_map& workflow_params;
  std::string_view workflow_id{};
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  std::int64_t attempt = 0;
};

/// What a process type runs. The engine adds the params, the secrets and `process_params()`.
struct process_command {
  std::vector<std::string> argv{}; ///< passes no shell
  string_map env{};                ///< overrides the step's `env`
  /// In place of `argv`, and not in a plain pod. The engine sets `scope` and `job_variables`.
  std::optional<python_launch> python{};
};

struct descriptor {
  /// Stored in definitions: never change or reuse one. A new type takes the next unused number.
  step_type id = no_step_type;
  std::string_view name{};
  std::string_view summary{}; ///< empty for a type that is not written as the `type` of a job
  executor_kind executor = executor_kind::process;
  /// A definition that uses the type is rejected until all nodes support this protocol version.
  std::uint64_t min_protocol = 1;
  /// The param that holds the settings. In YAML it selects the type of a job without `type`.
  std::string_view map{};
  /// With `has_settings`, the entries of `map` are checked against these.
  std::vector<param_spec> params{};
  /// Merged below job templates and the definition, and visible in the API, as in Maestro.
  param_map merged_defaults{};
  /// The keys that lead to the map in which YAML accepts `{secret: NAME}`.
  std::vector<std::string_view> secrets_path{"env"};
  std::string_view example{}; ///< YAML: the keys of a job besides `id`
  /// Checks a definition when it is pushed. Values may still be references or expressions.
  status (*validate)(const step& definition) = nullptr;
  /// Runs before each attempt. An error fails the step without a retry.
  result<process_command> (*make_command)(const command_inputs& in) = nullptr;
  /// If positive, a stop signals only the main process, and kills the job after this time.
  std::int64_t graceful_stop_ms = 0;
  pod_support pod = pod_support::none;
  /// A process type whose image is optional, and is ignored if the operator allows that.
  bool prefers_pod = false;

  /// Whether `params` fully describes the entries of `map`.
  bool has_settings() const {
    return make_command != nullptr || executor == executor_kind::approval;
  }
};

/// All types that can run, in the order of `registry.inc`.
const std::vector<descriptor>& all();

/// Null for a type that cannot run.
const descriptor* find(step_type id);

/// The params that all process types accept.
const std::vector<param_spec>& process_params();

/// The entries of the param `kubernetes`.
const param_spec& kubernetes_param();

bool runs_process(step_type id);

/// Whether the type reads the param `kubernetes`.
bool accepts_pod(const descriptor& type);

/// Whether the type runs a process, a pod or a request. Only these can have a job template.
bool runs_job(step_type id);

/// Types that were added after 0.2.0 are named in exactly this letter case, because their lowercase
/// names are valid worker types. A job template with the same name takes precedence in YAML.
bool has_exact_name(step_type id);

/// Advice for a worker step that has the name and the map of a built-in type; otherwise empty.
std::string worker_type_hint(const step& definition);

/// `a string`, `a list of strings` and so on.
std::string_view type_phrase(const param_spec& spec);

/// The specification of `type.map`; null if the type has none.
const param_spec* map_spec(const descriptor& type);

const param_spec* find_spec(const std::vector<param_spec>& specs, std::string_view name);

} // namespace tutti::model::step_types
