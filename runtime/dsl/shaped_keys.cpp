#include "runtime/dsl/shaped_keys.hpp"

#include "runtime/base/text.hpp"
#include "runtime/cron/catchup.hpp"
#include "runtime/dsl/hooks.hpp"
#include "runtime/dsl/json_forms/json_tree.hpp"
#include "runtime/dsl/pipelines/cache_key.hpp"
#include "runtime/dsl/pipelines/defaults.hpp"
#include "runtime/dsl/pipelines/flow_control_keys.hpp"
#include "runtime/dsl/pipelines/start_conditions.hpp"
#include "runtime/dsl/secrets.hpp"
#include "runtime/dsl/signals/start_on_key.hpp"
#include "runtime/dsl/yaml_json.hpp"
#include "runtime/model/ids.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <array>

// The table of *shaped keys*: the keys of a YAML workflow or job, such as `schedule` and `retry`,
// that Tutti adds to Maestro's format. In that format any unknown key declares a param, so such a
// key is a setting only if its value has the expected shape. For example, `due: "11:00"` sets a
// deadline, but `due: 5` stays a param.
//
// First come the tests of shapes (`fits`) and a few small readers, and then one row for each key.
// shaped_keys.hpp explains the columns, and json_members.cpp applies the rows to a document. A test
// only recognizes what the author means. The reader then reports what is wrong with the value.
namespace tutti::dsl {

namespace {

bool is_value_of(const node& x, scalar_kind kind) {
  return x.kind == node_kind::scalar && resolve(x).kind == kind;
}

bool is_text_value(const node& x) {
  return is_value_of(x, scalar_kind::text);
}

bool is_whole_value(const node& x) {
  return is_value_of(x, scalar_kind::integer);
}

bool is_flag_value(const node& x) {
  return is_value_of(x, scalar_kind::boolean);
}

bool is_run_result(const node& x) {
  return model::parse_run_result(x.text).has_value();
}

bool is_trigger_rule(const node& x) {
  return model::parse_trigger_rule(x.text).has_value();
}

bool is_step_lifecycle(const node& x) {
  return model::parse_step_lifecycle(x.text).has_value();
}

bool is_result_source(const node& x) {
  return model::parse_result_source(x.text).has_value();
}

bool is_list_of_job_ids(const node& x) {
  return x.kind == node_kind::list && std::ranges::all_of(x.items, is_text_value);
}

bool is_one_or_many_ids(const node& x) {
  return is_text_value(x) || is_list_of_job_ids(x);
}

boost::json::value read_earlier_ids(const node& x, const path& where, const form_context& ctx) {
  boost::json::array ids;
  for (const auto& id : one_or_many(x)) {
    if (model::workflow_id_flaw(id.text))
      ctx.in.out.add(id.at, where, "expected the ID of a workflow, but found " + quoted(id.text));
    ids.emplace_back(id.text);
  }
  return ids;
}

/// A number, a percentage, a reference or `all`. A negative number fits too, so that it is
/// reported.
bool is_failure_limit(const node& x) {
  return digits_at(x.text, 0) > 0 || x.text.starts_with('$') || x.text.starts_with('-')
         || lower(x.text) == "all";
}

bool is_catchup(const node& x) {
  return cron::parse_catchup(x.text).has_value();
}

bool is_name_or_map(const node& x) {
  return is_text_value(x) || x.kind == node_kind::map;
}

/// Whether the value starts like `9:` or `11:`.
bool is_time_of_day(const node& x) {
  const auto hours = digits_at(x.text, 0);
  return hours > 0 && hours <= 2 && x.text[hours] == ':';
}

bool is_list_of_maps(const node& x) {
  return x.kind == node_kind::list && (x.items.empty() || x.items.front().kind == node_kind::map);
}

/// Whether the value is a map whose keys are all fields of `T`, or misspellings of them.
template <class T>
bool has_members_of(const node& x) {
  std::vector<std::string_view> names;
  model::for_each_field<T>([&](const auto& field) { names.push_back(field.name); });
  return x.kind == node_kind::map && (x.entries.empty() || has_only_keys(x, names));
}

/// One known list is enough: a misspelt second one must be an error, not turn all into a param.
bool is_access_control(const node& x) {
  auto known = x.kind == node_kind::map && x.entries.empty();
  model::for_each_field<model::access_control>([&](const auto& field) {
    const auto* list = x.find(field.name);
    known = known || (list && list->value.kind == node_kind::list);
  });
  return known;
}

bool is_map_of_schemas(const node& x) {
  return x.kind == node_kind::map && std::ranges::all_of(x.entries, [](const entry& item) {
           return item.value.kind == node_kind::map;
         });
}

bool has_edges(const node& x) {
  return x.find("successors") || x.find("predecessors");
}

bool has_name(const node& x) {
  return x.find("name") != nullptr;
}

bool has_named_item(const node& x) {
  return std::any_of(x.items.begin(), x.items.end(), has_name);
}

/// Whether the map has params in the JSON form, such as `day: {type: STRING, value: x}`. A
/// lowercase `type` alone is not enough, because ordinary data may have such an entry.
bool is_long_params(const node& x) {
  return !x.entries.empty()
         && std::all_of(x.entries.begin(), x.entries.end(), [](const entry& item) {
              const auto* type = item.value.find("type");
              return type && model::parse_param_type(type->value.text)
                     && (type->value.text == upper(type->value.text) || item.value.find("value")
                         || item.value.find("expression"));
            });
}

/// Appends the workflow's time zone, as in `11:00 Europe/Berlin`, unless the value has its own.
boost::json::value read_due(const node& x, const path&, const form_context& ctx) {
  const auto* zone = ctx.map.find("timezone");
  const auto add = zone && is_text_value(zone->value) && x.text.find(' ') == std::string::npos;
  return boost::json::value(add ? x.text + " " + zone->value.text : x.text);
}

boost::json::value read_retention(const node& x, const path& where, const form_context& ctx) {
  auto all = json_of(x, where, ctx.in.out);
  for (const auto& item : x.entries) {
    const path here{where, item.key.text};
    if (item.key.text.ends_with("_runs") || digits_at(item.value.text, 0) == 0)
      continue;
    // An author who writes `6m` here means months, and would lose the runs after six minutes.
    if (lower(item.value.text).ends_with('m'))
      member_reader{item, here, ctx.in.out}.wrong("days such as 180d, or minutes such as 30min");
    // Only JSON has ages in seconds.
    if (resolve(item.value).integer != 0 && item.value.at != unknown_place)
      member_reader{item, here, ctx.in.out}.wrong("an age with a unit, such as " + item.value.text
                                                  + "d");
    all.get_object()[item.key.text] = time_member(item, here, ctx.in.out);
  }
  return all;
}

constexpr key_scope workflow_scope{.has_workflow = true};
constexpr key_scope job_list_scope{.has_workflow = true, .kinds = model::step_kinds::loops};
constexpr key_scope any_scope{.has_workflow = true, .kinds = model::step_kinds::all};
/// The scope of `runs_on` and `hook_for`, which make a job a hook. A `while` step has these fields
/// only when it is the stored call of a template, so authors cannot write them there.
constexpr key_scope hook_scope{.kinds = model::step_kinds::plain};

/// A row without help, such as `owner`, belongs to a key that keys.hpp already declares. The row
/// lets that key also take its value in the JSON form.
constexpr shaped_key all_shaped_keys[] = {
  {.name = "schedule",
   .fits = is_schedule,
   .short_for = "time_triggers",
   .read = read_schedule,
   .help = "When runs start: a cron expression, or a list of {cron, timezone} and {every}",
   .example = R"("30 6 * * MON-FRI")",
   .schema = "{anyOf: [{$ref: '#/definitions/schedule'}, {type: array, items: {$ref: "
             "'#/definitions/schedule'}}]}"},
  {.name = "timezone",
   .fits = is_text_value,
   .home = member_home::none,
   .help = "Time zone of the schedule and of due. Default: UTC",
   .example = "Europe/Berlin",
   .schema = "{type: string}"},
  {.name = "catchup",
   .fits = is_catchup,
   .home = member_home::none,
   .help = "Which runs start after they were missed: all, latest, none, or those within a duration",
   .example = "latest",
   .schema = "{$ref: '#/definitions/catchup'}",
   .yields_to_param = true},
  {.name = "calendar",
   .fits = is_name_or_map,
   .help = "The business days for the schedule, due and backfills: a name in tutti.yaml, or a map",
   .example = "{weekdays: MON-FRI, holidays: [2027-01-01]}",
   .schema = "{type: [string, object]}",
   .is_strict_only = true},
  {.name = "defaults",
   .scope = job_list_scope,
   .fits = is_defaults,
   .home = member_home::defaults,
   .help = "Settings for all jobs that do not set their own",
   .example = "{shell: bash, retry: {errors: 1}}",
   .schema = "{$ref: '#/definitions/defaults'}",
   .yields_to_param = true},
  {.name = "on_failure",
   .scope = any_scope,
   .fits = is_hook,
   .home = member_home::hooks,
   .help = "Notification or job to run after the run or the job fails",
   .example = R"({webhook: "https://example.com/hook"})",
   .schema
   = "{anyOf: [{$ref: '#/definitions/hook'}, {type: array, items: {$ref: '#/definitions/hook'}}]}"},
  {.name = "on_success",
   .scope = any_scope,
   .fits = is_hook,
   .home = member_home::hooks,
   .help = "Notification or job to run after the run or the job succeeds",
   .example = "{mail: team@example.com}",
   .schema
   = "{anyOf: [{$ref: '#/definitions/hook'}, {type: array, items: {$ref: '#/definitions/hook'}}]}"},
  {.name = "on_stop",
   .scope = any_scope,
   .fits = is_hook,
   .home = member_home::hooks,
   .help = "Notification or job to run after the run or the job is stopped",
   .example = "{mail: team@example.com}",
   .schema
   = "{anyOf: [{$ref: '#/definitions/hook'}, {type: array, items: {$ref: '#/definitions/hook'}}]}",
   .yields_to_param = true},
  {.name = "on_exit",
   .scope = any_scope,
   .fits = is_hook,
   .home = member_home::hooks,
   .help = "Notification or job to run after the run or the job ends, whatever its result",
   .example = "{job: {type: shell, script: ./clean-up}}",
   .schema
   = "{anyOf: [{$ref: '#/definitions/hook'}, {type: array, items: {$ref: '#/definitions/hook'}}]}",
   .yields_to_param = true},
  {.name = "on_late",
   .fits = is_hook,
   .home = member_home::hooks,
   .help = "Notification or job to run as soon as a run is expected to miss its due time",
   .example = "{mail: team@example.com}",
   .schema
   = "{anyOf: [{$ref: '#/definitions/hook'}, {type: array, items: {$ref: '#/definitions/hook'}}]}",
   .yields_to_param = true},
  {.name = "due",
   .fits = is_time_of_day,
   .home = member_home::properties,
   .read = read_due,
   .help = "Time of day by which a run should have finished",
   .example = R"("11:00")",
   .schema = "{type: string}"},
  {.name = "retention",
   .fits = has_members_of<model::retention>,
   .home = member_home::properties,
   .read = read_retention,
   .help = "How long finished runs are kept",
   .example = "{max_age: 30d}",
   .schema = "{$ref: '#/definitions/retention'}"},
  {.name = "access_control",
   .fits = is_access_control,
   .home = member_home::properties,
   .help = "Who may view, run, edit or administer the workflow, in addition to its owner",
   .example = R"({view: [everyone], run: ["group:sales"]})",
   .schema = "{type: object}"},
  {.name = "time_triggers",
   .fits = is_list_of_maps,
   .read = read_time_triggers,
   .help = "Time triggers in the JSON form",
   .example = R"([{type: CRON, cron: "30 6 * * *"}])",
   .schema = "{type: array, items: {$ref: '#/definitions/timeTrigger'}}"},
  {.name = "start_on",
   .fits = is_start_on,
   .short_for = "signal_triggers",
   .read = read_start_on,
   .help = "Signals that start a run, joined by the params that they set",
   .example = "{db/orders: {day: $TARGET_RUN_DATE}}",
   .schema = "{anyOf: [{$ref: '#/definitions/inputs'}, {type: array, items: {$ref: "
             "'#/definitions/inputs'}}]}"},
  {.name = "signal_triggers",
   .fits = is_list_of_maps,
   .help = "Signal triggers in the JSON form",
   .example = "[{definitions: {db/orders: {}}}]",
   .schema = "{type: array, items: {$ref: '#/definitions/signalTrigger'}}"},
  {.name = "instance_step_concurrency",
   .fits = is_whole_value,
   .help = "Maximum number of concurrent steps in one run",
   .example = "10",
   .schema = "{type: integer}"},
  {.name = "result_from",
   .fits = is_result_source,
   .help = "With leaves, only the jobs without downstream jobs decide whether a run succeeds",
   .example = "leaves",
   .schema = "{enum: [all_steps, leaves, ALL_STEPS, LEAVES]}",
   .is_strict_only = true},
  {.name = "fail_on_warning",
   .fits = is_flag_value,
   .help = "A job that raises a warning fails, also in loops and subworkflows",
   .example = "true",
   .is_strict_only = true},
  {.name = "hold_triggers",
   .fits = is_flag_value,
   .help = "Triggers hold their times and events until a run can start, instead of queueing runs",
   .example = "true",
   .is_strict_only = true},
  {.name = "quiet_period",
   .fits = is_quiet_period,
   .read = read_quiet_period,
   .help = "How long start_on waits for further events of a key before it starts one run for all",
   .example = "5m",
   .schema = "{anyOf: [{$ref: '#/definitions/time'}, {type: object, required: [duration], "
             "additionalProperties: false, properties: {duration: {$ref: '#/definitions/time'}, "
             "max_wait: {$ref: '#/definitions/time'}}}]}",
   .is_strict_only = true},
  {.name = "run_limit",
   .fits = is_run_limit,
   .read = read_run_limit,
   .help = "How many runs may run at a time for each value of key; needs run_strategy: parallel",
   .example = "{key: customer, concurrency: 1}",
   .schema = "{type: object, required: [key], additionalProperties: false, properties: {key: "
             "{anyOf: [{type: string}, {type: array, items: {type: string}}]}, concurrency: {type: "
             "integer}}}",
   .is_strict_only = true},
  {.name = "renamed_from",
   .fits = is_one_or_many_ids,
   .read = read_earlier_ids,
   .help = "The earlier ID of the workflow, whose history and state it keeps",
   .example = "sales.orders",
   .schema = "{type: [string, array], items: {type: string}}",
   .is_strict_only = true},
  {.name = "param_schema",
   .fits = is_map_of_schemas,
   .help = "A JSON Schema for each param, which every run must satisfy",
   .example = "{country: {enum: [de, fr]}}",
   .schema = "{type: object, additionalProperties: {type: object}}",
   .is_strict_only = true},
  {.name = "alerting",
   .fits = has_members_of<model::alerting>,
   .home = member_home::properties,
   .help = "Stored for other systems. For notifications, use on_failure",
   .example = "{emails: [team@example.com]}",
   .schema = "{type: object}"},
  {.name = "alerting_disabled",
   .fits = is_flag_value,
   .home = member_home::properties,
   .help = "Exempts the workflow from the alerts of its project",
   .example = "true",
   .schema = "{type: boolean}"},
  {.name = "time_trigger_disabled",
   .fits = is_flag_value,
   .home = member_home::properties,
   .help = "Disables the schedule",
   .example = "true",
   .schema = "{type: boolean}"},
  {.name = "signal_trigger_disabled",
   .fits = is_flag_value,
   .home = member_home::properties,
   .help = "Signals begin no runs",
   .example = "true",
   .schema = "{type: boolean}"},
  {.name = "owner",
   .fits = has_name,
   .home = member_home::properties,
   .schema = "{type: object, required: [name]}"},
  {.name = "run_strategy",
   .fits = has_members_of<model::run_strategy>,
   .home = member_home::properties,
   .schema = "{type: object, required: [rule]}"},
  {.name = "tags",
   .scope = workflow_scope,
   .fits = has_named_item,
   .schema = "{$ref: '#/definitions/longTags'}"},
  {.name = "params",
   .scope = workflow_scope,
   .fits = is_long_params,
   .home = member_home::params,
   .help = "Params in the JSON form, such as those with a validator",
   .schema = "{$ref: '#/definitions/longParams'}"},
  {.name = "retry",
   .fits = is_retry,
   .short_for = "retry_policy",
   .read = read_retry,
   .help = "Retry limits and backoff",
   .example = "{errors: 2, backoff: 30s}",
   .schema = "{$ref: '#/definitions/retry'}"},
  {.name = "secrets",
   .fits = has_secret_references,
   .help = "Secrets to pass to the job, by variable or header name",
   .example = "{PGPASSWORD: {secret: db/password}}",
   .schema = "{type: object, additionalProperties: {type: object, required: [secret], "
             "additionalProperties: false, properties: {secret: {type: string}, prefix: {type: "
             "string}, mask: {type: boolean}, as: {enum: [variable, file, VARIABLE, FILE]}}}}"},
  {.name = "wait_for",
   .fits = is_signal_map,
   .short_for = "signal_dependencies",
   .read = read_wait_for,
   .help = "Signals that the job waits for",
   .example = "{db/orders: {day: $TARGET_RUN_DATE}}",
   .schema = "{anyOf: [{$ref: '#/definitions/signals'}, {type: array, items: {$ref: "
             "'#/definitions/signals'}}]}"},
  {.name = "wait_timeout",
   .fits = is_wait_timeout,
   .read = read_wait_timeout,
   .help = "How long the job may wait for its signals and its previous run before it fails",
   .example = "6h",
   .schema = "{$ref: '#/definitions/time'}",
   .yields_to_param = true},
  {.name = "depends_on_past",
   .fits = is_flag_value,
   .help = "Runs the job only after the previous instance has completed it",
   .example = "true",
   .yields_to_param = true},
  {.name = "if",
   .fits = is_condition,
   .read = read_condition,
   .help = "Expression. If it is false, the job is skipped and downstream jobs still run",
   .example = "extract__rows > 0",
   .schema = "{type: [string, boolean]}",
   .yields_to_param = true},
  {.name = "trigger_rule",
   .fits = is_trigger_rule,
   .help = "The outcomes of the upstream jobs with which this job runs",
   .example = "all_done",
   .schema
   = "{enum: [all_success, all_failed, all_done, all_done_min_one_success, all_done_setup_success, "
     "all_skipped, one_success, one_failed, one_done, none_failed, none_failed_min_one_success, "
     "none_skipped, always, ALL_SUCCESS, ALL_FAILED, ALL_DONE, ALL_DONE_MIN_ONE_SUCCESS, "
     "ALL_DONE_SETUP_SUCCESS, ALL_SKIPPED, ONE_SUCCESS, ONE_FAILED, ONE_DONE, NONE_FAILED, "
     "NONE_FAILED_MIN_ONE_SUCCESS, NONE_SKIPPED, ALWAYS]}",
   .is_strict_only = true},
  {.name = "lifecycle",
   .fits = is_step_lifecycle,
   .help = "Makes the job a setup, or a teardown that also runs after failures",
   .example = "teardown",
   .schema = "{enum: [setup, teardown, required_teardown, SETUP, TEARDOWN, REQUIRED_TEARDOWN]}",
   .is_strict_only = true},
  {.name = "requires_success",
   .fits = is_list_of_job_ids,
   .help = "Upstream jobs that must have succeeded, whatever the trigger rule",
   .example = "[extract]",
   .is_strict_only = true},
  {.name = "cache",
   .fits = is_cache_setting,
   .read = read_cache_setting,
   .help = "How long later runs reuse the job's result if its inputs are the same",
   .example = "7d",
   .schema = "{anyOf: [{type: string}, {type: object, required: [ttl], additionalProperties: "
             "false, properties: {ttl: {$ref: '#/definitions/time'}, name: {type: string}, "
             "ignore: {type: array, items: {type: string}}, "
             "version: {type: [string, number]}, inputs: {type: array, items: {type: string}}, "
             "code: {type: object}}}]}",
   .is_strict_only = true},
  {.name = "limits",
   .fits = is_limits_setting,
   .read = read_limits_setting,
   .help = "How many jobs with this limit run at a time or start per minute, for each value of key",
   .example = "{name: crm, concurrency: 2}",
   .schema = "{anyOf: [&limit {type: object, required: [name], additionalProperties: false, "
             "properties: {name: {type: string}, key: {anyOf: [{type: string}, {type: array, "
             "items: {type: string}}]}, concurrency: {type: integer}, per_minute: {type: "
             "integer}}}, {type: array, items: *limit}]}",
   .is_strict_only = true},
  {.name = "generated",
   .fits = is_flag_value,
   .help = "Marks a job that a tool has added, which graphs hide unless it holds up its run",
   .example = "true",
   .is_strict_only = true},
  {.name = "announce",
   .fits = is_signal_map,
   .short_for = "signal_outputs",
   .read = read_announce,
   .help = "Signals that the job sends when it succeeds",
   .example = "{db/clean: {day: $TARGET_RUN_DATE}}",
   .schema = "{anyOf: [{$ref: '#/definitions/signals'}, {type: array, items: {$ref: "
             "'#/definitions/signals'}}]}"},
  {.name = "retry_policy",
   .fits = has_members_of<model::retry_policy>,
   .read = read_retry_policy,
   .help = "Retries in the JSON form",
   .example = "{error_retry_limit: 2}",
   .schema = "{$ref: '#/definitions/retryPolicy'}"},
  {.name = "signal_dependencies",
   .fits = is_list_of_maps,
   .help = "The JSON form of wait_for",
   .example = "[{name: db/orders}]",
   .schema = "{type: array, items: {$ref: '#/definitions/signalDependency'}}"},
  {.name = "signal_outputs",
   .fits = is_list_of_maps,
   .help = "The JSON form of announce",
   .example = "[{name: db/clean}]",
   .schema = "{type: array, items: {$ref: '#/definitions/signalOutput'}}"},
  {.name = "sub_type",
   .fits = is_text_value,
   .help = "The job template, where type is its step type"},
  {.name = "sub_type_version", .fits = is_text_value, .help = "Version of that template"},
  {.name = "runs_on",
   .scope = hook_scope,
   .fits = is_run_result,
   .help = "Makes the job an on_failure, on_success, on_stop or on_exit hook",
   .schema = "{enum: [FAILURE, SUCCESS, STOP, EXIT, LATE, APPROVAL]}"},
  {.name = "hook_for",
   .scope = hook_scope,
   .fits = is_text_value,
   .help = "With runs_on: the id of the job after which this hook runs",
   .yields_to_param = true},
  {.name = "max_failures",
   .fits = is_failure_limit,
   .help = "Number of failed iterations after which no more start: a number, a percentage such as "
           "10%, or all",
   .example = "all",
   .schema = "{type: [integer, string]}"},
  {.name = "strict_ordering",
   .fits = is_flag_value,
   .help = "Iteration k starts only after iteration k - concurrency has finished",
   .example = "true"},
  {.name = "transition",
   .fits = has_edges,
   .schema = "{type: object, minProperties: 1, additionalProperties: false, properties: "
             "{successors: {}, predecessors: {}}}"},
  {.name = "tags", .fits = has_named_item, .schema = "{$ref: '#/definitions/longTags'}"},
  {.name = "params",
   .fits = is_long_params,
   .home = member_home::params,
   .help = "Params in the JSON form, such as those with a validator",
   .schema = "{$ref: '#/definitions/longParams'}"},
};

/// Fills in the scope, help and schema that a row leaves out, from the model's table of fields.
shaped_key with_facts_of_field(shaped_key key) {
  const auto name = key.short_for.empty() ? key.name : key.short_for;
  const auto* field = key.scope.has_workflow ? nullptr : model::find_step_field(name);
  if (key.scope == key_scope{})
    key.scope = field ? key_scope{.kinds = field->kinds} : workflow_scope;
  if (!field)
    field = model::find_workflow_field(name);
  if (field && key.help.empty())
    key.help = field->description.substr(0, field->description.rfind('.'));
  if (field && key.schema.empty())
    key.schema = field->schema;
  return key;
}

} // namespace

std::string_view to_string(key_scope x) {
  if (x.has_workflow && x.kinds.empty())
    return "the workflow";
  if (x.has_workflow)
    return x == job_list_scope ? "the workflow or a loop" : "the workflow or a job";
  if (x.kinds.contains(model::step_kind::step))
    return x.kinds.contains(model::step_kind::foreach) ? "a job"
                                                       : "a job that is no loop or subworkflow";
  return x.kinds == model::step_kind_set{model::step_kind::foreach} ? "a foreach" : "a job";
}

bool shaped_key::belongs_to(std::optional<model::step_kind> kind) const {
  return kind ? scope.kinds.contains(*kind) : scope.has_workflow;
}

std::span<const shaped_key> shaped_keys() {
  static const auto keys = [] {
    auto completed = std::to_array(all_shaped_keys);
    std::ranges::transform(completed, completed.begin(), with_facts_of_field);
    return completed;
  }();
  return keys;
}

const shaped_key* find_shaped_key(std::string_view name, std::optional<model::step_kind> kind) {
  for (const auto& x : shaped_keys())
    if (x.name == name && x.belongs_to(kind))
      return &x;
  return nullptr;
}

bool uses_timezone(const node& workflow) {
  const auto has = [&](std::string_view name) {
    const auto* item = workflow.find(name);
    return item && find_shaped_key(name, std::nullopt)->fits(item->value);
  };
  return has("schedule") || has("time_triggers") || has("due");
}

} // namespace tutti::dsl
