#include "runtime/params/window_bounds.hpp"

#include "runtime/model/signals/input_mapping.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/params/coerce.hpp"

#include <fmt/format.h>

namespace tutti::params {

namespace {

void set_window_bound(model::param_map& merged, const workflow_inputs& inputs,
                      const std::string& name, std::int64_t day) {
  for (const auto* request : {inputs.run_params, inputs.restart_params})
    if (request && request->contains(name))
      return;
  auto bound = model::make_param(model::value{model::iso_date_of(day)});
  if (const auto* declared = merged.find(name)) {
    if (declared->type == model::param_type::integer)
      bound
        = model::make_param(model::value{std::int64_t{std::stoll(model::compact_date_of(day))}});
    bound.mode = declared->mode;
    bound.validator = declared->validator;
    bound.meta = declared->meta;
  }
  merged.set(name, std::move(bound));
}

status set_bounds_of_input(model::param_map& merged, const workflow_inputs& inputs,
                           const surroundings& around, const model::signal_trigger& trigger,
                           const model::input_mapping& mapping) {
  const auto& names = *mapping.options().bounds;
  const auto& key = trigger.key_params->at(mapping.time_key().value_or(0));
  auto scratch = merged;
  const auto value = evaluation{scratch, around}.resolve(key);
  // The evaluation that follows reports a key that fails.
  if (!value)
    return unit{};
  const auto days = mapping.days_of(to_text(*value));
  constexpr std::int64_t example_day = 20'458;
  if (!days)
    return bad_request(fmt::format("cannot derive [{}] from param [{}]: set it to a {} such as {}",
                                   fmt::join(names, ", "), key, to_string(mapping.key_unit()),
                                   model::window_key(mapping.key_unit(), example_day)));
  set_window_bound(merged, inputs, names.front(), days->first);
  set_window_bound(merged, inputs, names.back(), days->last);
  return unit{};
}

} // namespace

status set_window_bounds(model::param_map& merged, const workflow_inputs& inputs,
                         const surroundings& around) {
  const auto is_unchanged = inputs.previous && !inputs.run_params && !inputs.restart_params;
  if (!inputs.instance.signal_triggers || is_unchanged)
    return unit{};
  for (const auto& trigger : *inputs.instance.signal_triggers)
    for (const auto& [signal, entry] : *trigger.definitions)
      if (entry.window && entry.window->bounds)
        TUTTI_TRY(set_bounds_of_input(merged, inputs, around, trigger, {trigger, entry}));
  return unit{};
}

} // namespace tutti::params
