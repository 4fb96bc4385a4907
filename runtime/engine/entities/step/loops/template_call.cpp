#include "runtime/engine/entities/step/loops/template_call.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/params/limits.hpp"

namespace tutti::engine {

status take_template_outputs(step_attempt attempt) {
  const auto& memory = attempt.memory();
  invariant(memory.state.repeat && !memory.state.repeat->running, "the jobs have finished");
  if (memory.state.repeat->values.empty())
    return unit{};
  auto own = memory.params ? *memory.params : model::param_map{};
  for (const auto& [name, value] : memory.state.repeat->values) {
    auto& output = own.set(name, model::make_param(value));
    output.evaluated_result = value;
    output.source = model::param_source::output_parameter;
    output.evaluated_time = attempt.context().now;
    output.origin = origin_of_reported(value, *memory.run, memory.params.get());
  }
  TUTTI_TRY(
    params::check_size(own, "step", memory.id.step_id,
                       static_cast<std::size_t>(attempt.context().options->params_max_chars)));
  attempt.set_params(std::move(own));
  return unit{};
}

status report_ignored_template_settings(step_attempt attempt,
                                        const std::vector<std::string>& findings) {
  if (!findings.empty() && attempt.memory().definition().strict_template.value_or(false))
    return bad_request(findings.front());
  for (const auto& finding : findings)
    attempt.note(model::log_level::warn, finding);
  return unit{};
}

} // namespace tutti::engine
