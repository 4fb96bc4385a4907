#include "runtime/model/definition_fields/table.hpp"

#include <algorithm>

// One row for each field of a step and of a workflow: which kinds of step have it, which protocol
// version it needs, whether it refers to params, and its schema. table.hpp explains the columns.
// The JSON and YAML code, the schemas and the protocol check all read these rows. To add a field,
// add its row at the position that it has in `fields()`; the assertions below check that.
namespace tutti::model {

namespace {

/// The call of a template is stored as a while, and can be a hook.
constexpr step_kind_set hook_kinds{step_kind::step, step_kind::while_};

constexpr std::string_view string_schema = R"({"type": "string"})";
constexpr std::string_view boolean_schema = R"({"type": "boolean"})";
constexpr std::string_view integer_schema = R"({"type": "integer", "format": "int64"})";
constexpr std::string_view strings_schema = R"({"type": "array", "items": {"type": "string"}})";

// Numbers and durations such as `timeout: ${limit}` have no `references`, because they are resolved
// from the params of the run alone.
constexpr definition_field step_field_rows[] = {
  // JSON has the kind as the key around the other fields.
  {.name = "kind"},
  {.name = "id", .kinds = step_kinds::all, .schema = string_schema},
  {.name = "name", .kinds = step_kinds::all, .schema = string_schema},
  {.name = "description", .kinds = step_kinds::all, .schema = string_schema},
  {.name = "transition",
   .kinds = step_kinds::all,
   .references = reference_syntax::expression,
   .evaluated = evaluation_time::after_work,
   .schema = "StepTransition"},
  {.name = "type", .kinds = step_kinds::plain, .schema = "StepType"},
  {.name = "sub_type", .kinds = {step_kind::step, step_kind::template_}, .schema = string_schema},
  {.name = "sub_type_version", .kinds = step_kinds::plain, .schema = string_schema},
  {.name = "sync", .kinds = {step_kind::subworkflow}, .schema = boolean_schema},
  {.name = "explicit_params", .kinds = {step_kind::subworkflow}, .schema = boolean_schema},
  {.name = "failure_mode", .kinds = step_kinds::all, .schema = "FailureMode"},
  {.name = "retry_policy", .kinds = step_kinds::plain, .schema = "RetryPolicy"},
  {.name = "tags",
   .kinds = step_kinds::all,
   .schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/Tag"}})"},
  {.name = "timeout", .kinds = step_kinds::all, .schema = "ParsableLong"},
  {.name = "concurrency", .kinds = {step_kind::foreach}, .schema = integer_schema},
  {.name = "strict_ordering", .kinds = {step_kind::foreach}, .schema = boolean_schema},
  {.name = "max_failures", .kinds = {step_kind::foreach}, .schema = "ParsableLong"},
  {.name = "runs_on", .kinds = hook_kinds, .schema = "RunResult"},
  {.name = "secrets",
   .kinds = step_kinds::plain,
   .schema = R"({"type": "object", "additionalProperties": {"$ref": )"
             R"("#/components/schemas/SecretReference"}})"},
  {.name = "condition",
   .kinds = {step_kind::while_},
   .references = reference_syntax::expression,
   .evaluated = evaluation_time::after_work,
   .schema = string_schema},
  {.name = "hook_for",
   .kinds = hook_kinds,
   .schema = string_schema,
   .description = "With `runs_on`: the step after which this hook runs."},
  {.name = "if",
   .kinds = step_kinds::all_but_template,
   .references = reference_syntax::expression,
   .evaluated = evaluation_time::before_wait,
   .schema = string_schema,
   .description = "An expression. If it is false, the step is skipped."},
  {.name = "wait_timeout", .kinds = step_kinds::all_but_template, .schema = "ParsableLong"},
  {.name = "depends_on_past", .kinds = step_kinds::all_but_template, .schema = boolean_schema},
  {.name = "waits_for_past",
   .kinds = step_kinds::all_but_template,
   .protocol = 6,
   .needs_json_form = true,
   .schema = boolean_schema,
   .description = "Has no effect. A push sets it for members of the previous release."},
  {.name = "past_steps",
   .kinds = step_kinds::all_but_template,
   .protocol = 6,
   .needs_json_form = true,
   .schema = strings_schema,
   .description = "With `depends_on_past`, the previous run that exists decides alone, and must "
                  "also have completed or left out these steps."},
  {.name = "trigger_rule",
   .kinds = step_kinds::all_but_template,
   .needs_json_form = true,
   .schema = R"({"type": "string", "enum": ["ALL_SUCCESS", "ALL_FAILED", "ALL_DONE", )"
             R"("ALL_DONE_MIN_ONE_SUCCESS", "ALL_DONE_SETUP_SUCCESS", "ALL_SKIPPED", )"
             R"("ONE_SUCCESS", "ONE_FAILED", "ONE_DONE", "NONE_FAILED", )"
             R"("NONE_FAILED_MIN_ONE_SUCCESS", "NONE_SKIPPED", "ALWAYS"]})"},
  {.name = "lifecycle",
   .kinds = step_kinds::all_but_template,
   .needs_json_form = true,
   .schema = R"({"type": "string", "enum": ["SETUP", "TEARDOWN", "REQUIRED_TEARDOWN"]})"},
  {.name = "requires_success", .kinds = step_kinds::all_but_template, .schema = strings_schema},
  {.name = "cache", .kinds = step_kinds::plain, .schema = "CachePolicy"},
  {.name = "generated",
   .kinds = step_kinds::all_but_template,
   .needs_json_form = true,
   .schema = boolean_schema,
   .description = "A compiler has added the step. Graphs hide it unless it holds up its run."},
  {.name = "job_template",
   .kinds = {step_kind::while_},
   .protocol = 6,
   .needs_json_form = true,
   .schema = "JobTemplateLink"},
  {.name = "strict_template",
   .kinds = step_kinds::plain,
   .protocol = 6,
   .needs_json_form = true,
   .schema = boolean_schema,
   .description = "With `sub_type`: an undeclared argument or a missing template is an error."},
  {.name = "strict_outputs",
   .kinds = step_kinds::plain,
   .protocol = 6,
   .needs_json_form = true,
   .schema = boolean_schema,
   .description = "Has no effect. A push sets it for members of the previous release."},
  {.name = "limits",
   .kinds = step_kinds::all_but_template,
   .protocol = 6,
   .schema = R"({"type": "array", "items": {"type": "object", "required": ["name"], )"
             R"("properties": {"name": {"type": "string", "description": "The steps of a )"
             R"(project with the same name share the limit."}, "key": {"type": "string", )"
             R"("description": "Parameters, separated by commas. The limit applies to each )"
             R"(combination of their values."}, "concurrency": {"type": "integer"}, )"
             R"("per_minute": {"type": "integer"}}}})"},
  {.name = "signal_dependencies",
   .kinds = step_kinds::all,
   .references = reference_syntax::interpolation,
   .evaluated = evaluation_time::before_wait,
   .schema = R"({"type": "array", "items": {"$ref": )"
             R"("#/components/schemas/SignalDependencyDefinition"}})"},
  {.name = "signal_outputs",
   .kinds = step_kinds::all,
   .references = reference_syntax::interpolation,
   .evaluated = evaluation_time::after_work,
   .schema = R"({"type": "array", "items": {"$ref": )"
             R"("#/components/schemas/SignalOutputDefinition"}})"},
  {.name = "params",
   .kinds = step_kinds::all,
   .references = reference_syntax::interpolation,
   .schema = "Params"},
  {.name = "steps",
   .kinds = step_kinds::loops,
   .schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/Step"}})"},
};

// The params of a trigger have no `references`, because the trigger evaluates them, not the run.
constexpr definition_field workflow_field_rows[] = {
  {.name = "id", .schema = string_schema},
  {.name = "name", .schema = string_schema},
  {.name = "description", .schema = string_schema},
  {.name = "tags", .schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/Tag"}})"},
  {.name = "timeout", .schema = "ParsableLong"},
  {.name = "time_triggers",
   .schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/TimeTrigger"}})"},
  {.name = "signal_triggers",
   .schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/SignalTrigger"}})"},
  {.name = "criticality", .schema = "Criticality"},
  {.name = "trial",
   .schema = boolean_schema,
   .description = "Its runs send no signals and no events to sinks, and their subworkflows run "
                  "as trials."},
  {.name = "relaxed_step_ids",
   .schema = boolean_schema,
   .description = "Step IDs may contain `__` and start with a digit."},
  {.name = "fail_on_warning",
   .protocol = 6,
   .schema = boolean_schema,
   .description = "A step that raises a warning fails, also in loops and subworkflows."},
  {.name = "quiet_period",
   .protocol = 6,
   .schema = R"({"type": "object", "required": ["duration"], "properties": {"duration": )"
             R"({"$ref": "#/components/schemas/ParsableLong"}, "max_wait": {"$ref": )"
             R"("#/components/schemas/ParsableLong"}}})",
   .description = "How long a key of `start_on` waits for further events."},
  {.name = "hold_triggers",
   .protocol = 6,
   .schema = boolean_schema,
   .description = "Triggers hold their times and events until a run can start."},
  {.name = "start_on_resume",
   .protocol = 6,
   .schema = boolean_schema,
   .description = "With `false`, the events that `hold_triggers` holds during a pause start no "
                  "run, but the next run lists them."},
  {.name = "batch_events",
   .protocol = 7,
   .schema = boolean_schema,
   .description = "With `false`, `hold_triggers` holds only times, and each event queues a run."},
  {.name = "drop_events_while_paused",
   .protocol = 7,
   .schema = boolean_schema,
   .description = "Events during a pause start no run, and no run lists them."},
  {.name = "run_limit",
   .protocol = 7,
   .schema = R"({"type": "object", "required": ["key"], "properties": {"key": {"type": "string"}, )"
             R"("concurrency": {"type": "integer", "format": "int64"}}})",
   .description = "How many runs may run at a time for each value of `key`, which has the names of "
                  "parameters with commas. The default `concurrency` is 1."},
  {.name = "renamed_from",
   .protocol = 6,
   .schema = strings_schema,
   .description = "Earlier IDs. The push continues the workflow that has one of them."},
  {.name = "renamed_to",
   .protocol = 6,
   .schema = string_schema,
   .description = "Set by the server: the ID as it was pushed, if `id` is the first ID of a "
                  "renamed workflow."},
  {.name = "result_from", .schema = R"({"type": "string", "enum": ["ALL_STEPS", "LEAVES"]})"},
  {.name = "calendar", .protocol = 6, .schema = "BusinessCalendar"},
  {.name = "environment", .protocol = 6},
  {.name = "instance_step_concurrency", .schema = integer_schema},
  {.name = "params", .references = reference_syntax::interpolation, .schema = "Params"},
  {.name = "param_schema",
   .schema = R"({"type": "object", "additionalProperties": true})",
   .description = "A JSON Schema for each param that has one."},
  {.name = "steps",
   .schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/Step"}})"},
};

template <class Owner>
consteval bool has_row_for_each_field(std::span<const definition_field> rows) {
  std::size_t index = 0;
  auto matches = true;
  for_each_field<Owner>([&](const auto& field) {
    matches = matches && index < rows.size() && rows[index].name == field.name;
    ++index;
  });
  return matches && index == rows.size();
}

static_assert(has_row_for_each_field<step>(step_field_rows),
              "each field of step::fields() needs a row in step_field_rows, in the same order");
static_assert(
  has_row_for_each_field<workflow>(workflow_field_rows),
  "each field of workflow::fields() needs a row in workflow_field_rows, in the same order");

const definition_field* find_field_row(std::span<const definition_field> rows,
                                       std::string_view name) {
  const auto found = std::ranges::find(rows, name, &definition_field::name);
  return found == rows.end() ? nullptr : &*found;
}

template <class Owner>
std::vector<const definition_field*> rows_with_value(const Owner& definition) {
  std::vector<const definition_field*> rows;
  for_each_row<Owner>([&](const definition_field& row, const auto& field) {
    if constexpr (requires { (definition.*field.member).has_value(); })
      if ((definition.*field.member).has_value())
        rows.push_back(&row);
  });
  return rows;
}

} // namespace

std::span<const definition_field> step_fields() {
  return step_field_rows;
}

std::span<const definition_field> workflow_fields() {
  return workflow_field_rows;
}

const definition_field* find_step_field(std::string_view name) {
  return find_field_row(step_field_rows, name);
}

const definition_field* find_workflow_field(std::string_view name) {
  return find_field_row(workflow_field_rows, name);
}

std::vector<const definition_field*> fields_set_in(const step& definition) {
  return rows_with_value(definition);
}

std::vector<const definition_field*> fields_set_in(const workflow& definition) {
  return rows_with_value(definition);
}

} // namespace tutti::model
