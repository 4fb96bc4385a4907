#include "runtime/model/step_types/kubernetes/defaults.hpp"

#include <optional>
#include <string>
#include <utility>

namespace tutti::model::step_types {

namespace {

// Clients see these texts.
constexpr auto output_path_expression
  = "DateTimeFormatter\n"
    "    dateTimeFormatter = "
    "DateTimeFormat.forPattern(\"yyyyMMddHHmmss\").withZone(DateTimeZone.forID(\"UTC\"));\n"
    "return String.format(\"%s_%s__%s_%s_%s.%s\", \n"
    "    \"maestro-output\",\n"
    "    dateTimeFormatter.print(RUN_TS),\n"
    "    params.getFromInstance(\"workflow_instance_id\"),\n"
    "    params.getFromStep(\"step_instance_id\"),\n"
    "    params.getFromStep(\"step_instance_uuid\"),\n"
    "    \"ipynb\");\n";
constexpr auto run_id_expression = "return String.format(\"%s_%d_%d_%s_%d\",\n"
                                   "    params.getFromInstance(\"workflow_id\"),\n"
                                   "    params.getFromInstance(\"workflow_instance_id\"),\n"
                                   "    params.getFromInstance(\"workflow_run_id\"),\n"
                                   "    params.getFromStep(\"step_id\"),\n"
                                   "    params.getFromStep(\"step_attempt_id\"));\n";

/// An entry that somebody may set, or must.
param open_entry(param_type type, internal_param_mode mode = internal_param_mode::optional) {
  param out;
  out.type = type;
  out.internal_mode = mode;
  return out;
}

param provided(param_type type, value literal) {
  auto out = open_entry(type, internal_param_mode::provided);
  out.literal = std::move(literal);
  return out;
}

param provided_expression(const char* expression) {
  auto out = open_entry(param_type::text, internal_param_mode::provided);
  out.expression = expression;
  return out;
}

param map_of(const char* tag, param_map entries, internal_param_mode mode) {
  auto out = open_entry(param_type::map, mode);
  out.literal = value{std::move(entries)};
  model::tag named;
  named.name = tag;
  out.tags = std::vector{std::move(named)};
  return out;
}

param_map container_entries(internal_param_mode image) {
  return {{"app_name", provided(param_type::text, value{std::string{"maestro-job"}})},
          {"cpu", open_entry(param_type::text)},
          {"disk", open_entry(param_type::text)},
          {"gpu", open_entry(param_type::text)},
          {"memory", open_entry(param_type::text)},
          {"image", open_entry(param_type::text, image)},
          {"command", open_entry(param_type::string_array)},
          {"args", open_entry(param_type::string_array)},
          {"env", provided(param_type::string_map, value{model::string_map{}})},
          {"job_deduplication_key", open_entry(param_type::text)},
          {"owner_email", open_entry(param_type::text)}};
}

param_map notebook_entries() {
  return {{"init_command", provided(param_type::text, value{std::string{}})},
          {"git_branch", open_entry(param_type::text)},
          {"git_commit", open_entry(param_type::text)},
          {"git_repo", open_entry(param_type::text)},
          {"input_path", open_entry(param_type::text, internal_param_mode::required)},
          {"output_path", provided_expression(output_path_expression)},
          {"papermill_arguments", open_entry(param_type::string_array)},
          {"run_id", provided_expression(run_id_expression)}};
}

} // namespace

const param_map& kubernetes_defaults() {
  static const param_map all{
    {"kubernetes", map_of("kubernetes", container_entries(internal_param_mode::required),
                          internal_param_mode::required)}};
  return all;
}

const param_map& notebook_defaults() {
  static const param_map all{
    {"kubernetes", map_of("kubernetes", container_entries(internal_param_mode::optional),
                          internal_param_mode::provided)},
    {"notebook", map_of("notebook", notebook_entries(), internal_param_mode::required)}};
  return all;
}

} // namespace tutti::model::step_types
