#include "runtime/engine/rules/protocol/definition_protocol.hpp"

#include "runtime/engine/messages/protocol.hpp"
#include "runtime/model/cache_signals.hpp"
#include "runtime/model/definition_fields/table.hpp"
#include "runtime/model/signals/awaited_days.hpp"
#include "runtime/model/signals/run_end_names.hpp"
#include "runtime/model/signals/windows.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/setting_protocol.hpp"
#include "runtime/params/typed_reference.hpp"

#include <algorithm>
#include <array>

/// Finds the oldest protocol that understands all definitions in a message (see the header). A
/// definition needs a newer protocol if it sets a newer field, uses a newer step type, or gives an
/// old field a value that older nodes would misread. The second half of the file finds the
/// definitions in any message type, and decides at compile time which fields can contain one.
namespace tutti::engine {

namespace {

// -- new values of older fields -------------------------------------------------------------------

std::uint64_t protocol_of_type(model::step_type id, const std::optional<model::param_map>& params) {
  const auto* type = model::step_types::find(id);
  if (!type)
    return 1;
  return std::max(type->min_protocol,
                  params ? model::step_types::protocol_of_params(*type, *params) : 1);
}

bool has_project_subject(const model::step& step) {
  return step.secrets && std::ranges::any_of(*step.secrets, [](const auto& entry) {
           return entry.second.secret.ends_with(model::project_subject_suffix);
         });
}

bool waits_for_offset(const model::step& step) {
  const auto adds_days = [](const auto& condition) {
    const auto& code = condition.second.param.expression;
    return code && code->starts_with("params." + std::string{model::add_days_function} + "(");
  };
  return step.signal_dependencies
         && std::ranges::any_of(*step.signal_dependencies, [&](const auto& signal) {
              return signal.match_params && std::ranges::any_of(*signal.match_params, adds_days);
            });
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the params
bool has_typed_reference(const model::param_map& all) {
  auto found = false;
  for (const auto& [name, param] : all) {
    const auto* entries = param.literal ? param.literal->as<model::param_map>() : nullptr;
    found = found || params::typed_reference(param) || (entries && has_typed_reference(*entries));
  }
  return found;
}

bool has_protocol_6_value(const model::step& step) {
  return (step.cache && step.cache->ignore) || (step.params && has_typed_reference(*step.params))
         || has_project_subject(step) || waits_for_offset(step);
}

bool has_new_input_mapping(const model::signal_trigger& trigger) {
  return trigger.definitions && std::ranges::any_of(*trigger.definitions, [](const auto& input) {
           const auto& entry = input.second;
           return entry.window || entry.whole
                  || (entry.within && !entry.within->empty()
                      && model::parse_window_unit(entry.within->begin()->second)
                           > model::period_unit::month);
         });
}

bool has_protocol_6_value(const model::workflow& workflow) {
  return workflow.signal_triggers
         && std::ranges::any_of(*workflow.signal_triggers, has_new_input_mapping);
}

/// Before protocol 7, such a trigger would wait for events that nobody announces.
bool follows_run_ends(const model::signal_trigger& trigger) {
  return trigger.definitions && std::ranges::any_of(*trigger.definitions, [](const auto& input) {
           return model::parse_run_end_signal(input.first).has_value();
         });
}

// -- definitions ----------------------------------------------------------------------------------

template <class Definition>
std::uint64_t protocol_of_fields(const Definition& definition) {
  std::uint64_t protocol = has_protocol_6_value(definition) ? protocol_6 : 1;
  for (const auto* field : model::fields_set_in(definition))
    protocol = std::max(protocol, field->protocol);
  return protocol;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
std::uint64_t protocol_of_definition(const model::step& step) {
  auto protocol = std::max(protocol_of_fields(step), protocol_of_type(step.type, step.params));
  if (step.cache && step.cache->ignore
      && std::ranges::any_of(*step.cache->ignore, model::is_ignored_signal))
    protocol = std::max(protocol, protocol_7);
  if (step.steps)
    for (const auto& inner : *step.steps)
      protocol = std::max(protocol, protocol_of_definition(inner));
  return protocol;
}

std::uint64_t protocol_of_definition(const model::workflow& workflow) {
  auto protocol = protocol_of_fields(workflow);
  if (workflow.signal_triggers && std::ranges::any_of(*workflow.signal_triggers, follows_run_ends))
    protocol = std::max(protocol, protocol_7);
  for (const auto& step : workflow.steps)
    protocol = std::max(protocol, protocol_of_definition(step));
  return protocol;
}

std::uint64_t protocol_of_definition(const model::job_template_definition& job_template) {
  auto protocol = protocol_of_type(job_template.step_type.value_or(model::step_type::noop),
                                   job_template.params);
  if (!job_template.steps)
    return protocol;
  for (const auto& step : *job_template.steps)
    protocol = std::max(protocol, protocol_of_definition(step));
  return std::max(protocol, protocol_6);
}

// -- the search in a message ----------------------------------------------------------------------

template <class T, class... Candidates>
constexpr bool is_any_type_of = (std::is_same_v<T, Candidates> || ...);

template <class T>
constexpr bool is_definition_type
  = is_any_type_of<T, model::step, model::workflow, model::job_template_definition>;

/// Whether a value of the type can contain a definition. The search skips all other values, so a
/// message without definitions costs nothing.
template <class T>
constexpr bool can_hold_definition = is_definition_type<T>;

/// Lists, optionals and variants.
template <template <class...> class Holder, class... Ts>
  requires(!model::described<Holder<Ts...>>)
constexpr bool can_hold_definition<Holder<Ts...>> = (can_hold_definition<Ts> || ...);

template <model::described T>
constexpr bool can_hold_definition<T> = [] {
  constexpr auto is_definition = is_definition_type<T>;
  // Params and values contain themselves, so the search must stop at them.
  constexpr auto is_value = is_any_type_of<T, model::param, model::value>;
  auto found = is_definition;
  if constexpr (!is_definition && !is_value)
    model::for_each_field<T>(
      [&]<class Owner, class Member>(const model::field_decl<Owner, Member>&) {
        found = found || can_hold_definition<Member>;
      });
  return found;
}();

/// The highest protocol of the definitions in a value: a struct, a list, a variant or an optional.
template <class T>
std::uint64_t protocol_within([[maybe_unused]] const T& value) {
  std::uint64_t protocol = 1;
  [[maybe_unused]] const auto add = [&](const auto& part) {
    protocol = std::max(protocol, protocol_within(part));
  };
  if constexpr (!can_hold_definition<T>)
    return 1;
  else if constexpr (is_definition_type<T>)
    return protocol_of_definition(value);
  else if constexpr (model::described<T>)
    model::for_each_field<T>([&](const auto& field) { add(value.*field.member); });
  else if constexpr (requires { value.begin(); })
    std::for_each(value.begin(), value.end(), add);
  else if constexpr (requires { value.index(); })
    std::visit(add, value);
  else if (value)
    add(*value);
  return protocol;
}

template <class Message>
std::uint64_t protocol_within_message(const message& request) {
  return protocol_within(request.get<Message>());
}

template <class... Messages>
constexpr auto protocol_searches(message_list<Messages...> /*list*/) {
  return std::array{&protocol_within_message<Messages>...};
}

} // namespace

std::uint64_t protocol_of_definitions(const message& request) {
  static constexpr auto searches = protocol_searches(all_messages{});
  return searches.at(request.index())(request);
}

} // namespace tutti::engine
