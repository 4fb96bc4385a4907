#include "runtime/engine/rules/start/event_values.hpp"

#include "runtime/engine/rules/params/call_arguments.hpp"
#include "runtime/engine/rules/start/key_defaults.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/engine/rules/start/key_rule.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

bool reads_unset_key(const run_spec& spec, const model::workflow& definition) {
  return std::ranges::any_of(defaulted_keys(definition, spec.run_params), [&](const auto& name) {
    return !spec.params.contains(name) && reads_param(definition, name);
  });
}

} // namespace

status check_event_values(const run_spec& spec, const model::workflow& definition) {
  if (spec.is_child || !uses_start_on(definition))
    return unit{};
  if (spec.signals) {
    auto problem = ignored_event_params_warning(definition, spec);
    return problem ? status{bad_request(*std::move(problem))} : status{unit{}};
  }
  // On a schedule, a condition may keep the steps that read a key from running.
  if (const auto problem = unset_keys_warning(definition, spec.run_params);
      problem && !definition.time_triggers && reads_unset_key(spec, definition))
    return bad_request("The run has " + *problem);
  if (const auto problem = default_file_warning(definition, spec.run_params))
    return bad_request("The run would use " + *problem);
  return unit{};
}

} // namespace tutti::engine
