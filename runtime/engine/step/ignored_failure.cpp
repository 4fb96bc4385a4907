#include "runtime/base/failure_reasons.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <boost/json/value.hpp>

// What downstream steps can read of a step with IGNORE_FAILURE.
namespace tutti::engine {

/// Outputs that cannot be used are left out, because the job's own failure is the one to report.
void step_processor::take_outputs_of_failure(const std::string& outputs_json,
                                             const params::masked_outputs& masked) {
  if (mem_.definition().failure_mode != model::failure_mode::ignore_failure || outputs_json.empty())
    return;
  auto outputs = model::parse_text(outputs_json);
  if (!outputs || !outputs->is_object())
    return;
  // See `read_reported_failure`.
  outputs->get_object().erase("failure");
  // A failed attempt must not advance a while loop.
  for (const auto& loop_value : mem_.run->spec.loop_values) {
    outputs->get_object().erase(loop_value.first);
    if (auto* typed = outputs->get_object().if_contains("params"); typed && typed->is_object())
      typed->get_object().erase(loop_value.first);
  }
  auto merged = merge_outputs(mem_.params ? *mem_.params : model::param_map{},
                              model::to_text(*outputs), scope());
  if (!merged)
    return note(model::log_level::warn,
                "The outputs of the failed attempt are ignored: " + merged.error().message);
  mark_masked_outputs(*merged, masked);
  mem_.params = std::make_shared<const model::param_map>(std::move(*merged));
  mem_.state.has_params = !mem_.params->empty();
  params_changed_ = true;
}

/// As a shell reports it; -1 if the step failed without an exit of its process.
void step_processor::add_exit_code(model::step_status result) {
  constexpr std::string_view name = "exit_code";
  constexpr std::int64_t signal_offset = 128;
  const auto& definition = mem_.definition();
  const auto failed = result == model::step_status::completed_with_error;
  if (definition.failure_mode != model::failure_mode::ignore_failure
      || !model::step_types::runs_process(definition.type) || mem_.state.pod
      || (!failed && result != model::step_status::succeeded)
      || (mem_.params && mem_.params->contains(name)) || mem_.run->spec.loop_values.contains(name))
    return;
  const auto failure = mem_.state.failure.value_or(failure_info{});
  std::int64_t code = failed ? -1 : 0;
  if (failed && failure.reason == failure_reason::exit_code)
    code = failure.code;
  else if (failed && failure.reason == failure_reason::killed_by_signal)
    code = signal_offset + failure.code;
  auto param = model::make_param(model::value{code});
  param.evaluated_result = param.literal;
  param.evaluated_time = ctx_.now;
  auto all = mem_.params ? *mem_.params : model::param_map{};
  all.append(std::string{name}, std::move(param));
  mem_.params = std::make_shared<const model::param_map>(std::move(all));
  mem_.state.has_params = params_changed_ = true;
}

} // namespace tutti::engine
