#include "runtime/engine/rules/protocol/definition_protocol.hpp"

#include "runtime/model/definition_fields/table.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <algorithm>
#include <array>

/// Finds the oldest protocol that understands all definitions in a message (see the header). A
/// definition needs a newer protocol if it sets a newer field or uses a newer step type. The second
/// half of the file finds the definitions in any message type, and decides at compile time which
/// fields can contain one.
namespace tutti::engine {

namespace {

// -- definitions ----------------------------------------------------------------------------------

std::uint64_t protocol_of_type(model::step_type id) {
  const auto* type = model::step_types::find(id);
  return type ? type->min_protocol : 1;
}

template <class Definition>
std::uint64_t protocol_of_fields(const Definition& definition) {
  std::uint64_t protocol = 1;
  for (const auto* field : model::fields_set_in(definition))
    protocol = std::max(protocol, field->protocol);
  return protocol;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
std::uint64_t protocol_of_definition(const model::step& step) {
  auto protocol = std::max(protocol_of_fields(step), protocol_of_type(step.type));
  if (step.steps)
    for (const auto& inner : *step.steps)
      protocol = std::max(protocol, protocol_of_definition(inner));
  return protocol;
}

std::uint64_t protocol_of_definition(const model::workflow& workflow) {
  auto protocol = protocol_of_fields(workflow);
  for (const auto& step : workflow.steps)
    protocol = std::max(protocol, protocol_of_definition(step));
  return protocol;
}

std::uint64_t protocol_of_definition(const model::job_template_definition& job_template) {
  auto protocol = protocol_of_type(job_template.step_type.value_or(model::step_type::noop));
  if (job_template.steps)
    for (const auto& step : *job_template.steps)
      protocol = std::max(protocol, protocol_of_definition(step));
  return protocol;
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
