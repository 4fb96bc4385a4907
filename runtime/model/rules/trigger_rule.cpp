#include "runtime/model/rules/trigger_rule.hpp"

#include "runtime/model/enum_text.hpp"

namespace tutti::model {

namespace {

constexpr auto trigger_rule_names = std::to_array<std::string_view>(
  {"ALL_SUCCESS", "ALL_FAILED", "ALL_DONE", "ALL_DONE_MIN_ONE_SUCCESS", "ALL_DONE_SETUP_SUCCESS",
   "ALL_SKIPPED", "ONE_SUCCESS", "ONE_FAILED", "ONE_DONE", "NONE_FAILED",
   "NONE_FAILED_MIN_ONE_SUCCESS", "NONE_SKIPPED", "ALWAYS"});
constexpr auto step_lifecycle_names
  = std::to_array<std::string_view>({"SETUP", "TEARDOWN", "REQUIRED_TEARDOWN"});
constexpr auto result_source_names = std::to_array<std::string_view>({"ALL_STEPS", "LEAVES"});

} // namespace

std::string_view to_string(trigger_rule rule) {
  return name_in(trigger_rule_names, rule);
}

std::optional<trigger_rule> parse_trigger_rule(std::string_view any_case) {
  return find_any_case<trigger_rule>(trigger_rule_names, any_case);
}

std::string_view to_string(step_lifecycle lifecycle) {
  return name_in(step_lifecycle_names, lifecycle);
}

std::optional<step_lifecycle> parse_step_lifecycle(std::string_view any_case) {
  return find_any_case<step_lifecycle>(step_lifecycle_names, any_case);
}

std::string_view to_string(result_source source) {
  return name_in(result_source_names, source);
}

std::optional<result_source> parse_result_source(std::string_view any_case) {
  return find_any_case<result_source>(result_source_names, any_case);
}

} // namespace tutti::model
