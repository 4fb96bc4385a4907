#include "runtime/model/strict_params.hpp"

#include "runtime/model/json.hpp"
#include "runtime/model/step_types/strict_code.hpp"

#include <algorithm>
#include <string>

namespace tutti::model {

namespace {

bool has_true_field(const param& marked, std::string_view name) {
  const auto* value = marked.meta.find(name);
  return value != nullptr && *value == "true";
}

void set_true_field(param& marked, std::string_view name) {
  marked.meta.set(std::string{name}, "true");
}

} // namespace

bool has_strict_validator(const param& declared) {
  return declared.validator && has_true_field(declared, step_types::strict_code_field);
}

bool has_strict_arguments(const step& call) {
  const auto* callee = call.params ? call.params->find("subworkflow_id") : nullptr;
  return callee != nullptr && has_true_field(*callee, step_types::strict_code_field);
}

bool collects_taken_only(const step& reader) {
  return reader.params && std::ranges::any_of(*reader.params, [](const auto& entry) {
           return has_true_field(entry.second, taken_only_field);
         });
}

void mark_strict_validators(param_map& params) {
  for (auto& entry : params)
    if (entry.second.validator)
      set_true_field(entry.second, step_types::strict_code_field);
}

void mark_strict_params(step& definition) {
  if (!definition.params)
    return;
  auto& params = *definition.params;
  mark_strict_validators(params);
  for (auto& entry : params)
    if (json_text(entry.second).find("getFromForeach") != std::string::npos)
      set_true_field(entry.second, taken_only_field);
  const auto is_argument = [](const auto& entry) {
    return !entry.first.starts_with("subworkflow_");
  };
  if (auto* callee = params.find("subworkflow_id"); callee != nullptr
                                                    && definition.kind == step_kind::subworkflow
                                                    && std::ranges::any_of(params, is_argument))
    set_true_field(*callee, step_types::strict_code_field);
}

} // namespace tutti::model
