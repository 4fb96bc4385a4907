#include "runtime/engine/bulk/scheduled_partitions.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/run/build.hpp"
#include "runtime/engine/run/param_rules.hpp"
#include "runtime/engine/signal/members.hpp"
#include "runtime/engine/views/partitions/key_range.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

bool may_read_step_params(const model::param& param, const model::step& step) {
  const auto* literal = param.literal ? param.literal->as<std::string>() : nullptr;
  const auto source = literal ? *literal : param.expression.value_or("");
  return step.params && std::ranges::any_of(*step.params, [&](const auto& own) {
           return source.find(own.first) != std::string::npos;
         });
}

model::signal_values predicted_signal_params(const model::param_map& params,
                                             const step_scope& scope) {
  model::signal_values values;
  for (const auto& [name, param] : params) {
    const auto own = may_read_step_params(param, *scope.definition)
                       ? evaluate_step_params(scope)
                       : result<model::param_map>{model::param_map{}};
    const auto evaluated = own ? evaluate_entries("signal_outputs", model::param_map{{name, param}},
                                                  scope, &*own)
                               : own.error();
    const auto* value = evaluated ? evaluated->find(name) : nullptr;
    if (const auto* string = value ? value->as<std::string>() : nullptr)
      values.set(name, {*string});
    if (const auto* number = value ? value->as<std::int64_t>() : nullptr)
      values.set(name, {*number});
  }
  return values;
}

} // namespace

scheduled_partitions::scheduled_partitions(views::survey::reader& read, const surroundings& context,
                                           const std::string& workflow_id,
                                           const std::string& signal,
                                           const model::partition_scheme& scheme)
  : context_(context),
    signal_(signal),
    scheme_(scheme),
    state_(read.workflow(workflow_id).value_or(workflow_state{})) {
  context_.rows = &read.from.of(workflow_entity(workflow_id));
  if (auto definition = read.definition(state_); definition && definition->time_triggers)
    definition_ = read.take(compile(std::move(*definition))).value_or(nullptr);
}

result<std::vector<work_key>>
scheduled_partitions::keys_of(const ordered_map<std::string>& partition,
                              const std::function<status()>& on_more_time) {
  constexpr time_ms day_length_ms = 86'400'000;
  constexpr std::size_t times_per_day_max = 1440;
  std::vector<work_key> keys;
  const auto& [period_param, period] = *partition.begin();
  const auto days = views::survey::days_of_value(period);
  if (!definition_ || !days)
    return keys;
  // Up to a weekend after the next period.
  const auto last = days->last + (days->last - days->first) + 4;
  for (auto day = days->first - 2; day <= last; ++day) {
    if (!evaluated_days_.insert(day).second)
      continue;
    const auto after = day * day_length_ms - 1;
    for (const auto& time :
         scheduled_keys(definition_->workflow, after, std::min(after + day_length_ms, context_.now),
                        times_per_day_max)) {
      if (auto ok = on_more_time ? on_more_time() : unit{}; !ok)
        return ok.error();
      evaluate(time, period_param);
    }
  }
  for (const auto& announced : by_period_[period])
    if (std::ranges::all_of(partition, [&](const auto& required) {
          const auto* value = announced.params.find(required.first);
          return !value || model::key_text(*value) == required.second;
        }))
      keys.push_back(announced.key);
  return keys;
}

void scheduled_partitions::evaluate(const keyed_time& time, const std::string& period_param) {
  const auto& workflow = definition_->workflow;
  const auto request = request_for_time(workflow, time.time).value_or(start_run{});
  const start_inputs inputs{.definition = &workflow,
                            .snapshot = &state_.snapshot,
                            .internal_id = state_.internal_id,
                            .request = &request};
  auto spec = outline_run(inputs, context_);
  if (!spec || !evaluate_run(*spec, inputs, context_))
    return;
  const run_context run{std::move(*spec), definition_, nullptr};
  for (const auto* step : access::all_steps(workflow.steps)) {
    if (!step->signal_outputs)
      continue;
    const step_scope scope{.run = &run,
                           .definition = step,
                           .upstream = {},
                           .now = context_.now,
                           .language = context_.language,
                           .default_params = context_.options->default_params.get()};
    for (const auto& output : *step->signal_outputs) {
      if (output.name != signal_ || !output.params)
        continue;
      auto params = predicted_signal_params(*output.params, scope);
      normalize_hour(scheme_, params);
      if (const auto* period = params.find(period_param))
        by_period_[model::key_text(*period)].push_back({.key = time.key, .params = params});
    }
  }
}

} // namespace tutti::engine
