#include "runtime/params/run_functions.hpp"

#include "runtime/model/names/default_functions.hpp"
#include "runtime/params/bracketed.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/kinds.hpp"

#include <algorithm>

namespace tutti::params {

namespace {

using model::param;
using model::param_type;
using model::value;
using arguments = std::vector<std::string>;

error no_answer(std::string_view function, const std::string& why) {
  return kind::refuse(kind::internal, std::string{function} + ": " + why);
}

result<value> found_or(std::optional<value> found, std::string_view function,
                       const std::string& why) {
  if (!found)
    return no_answer(function, why);
  return *std::move(found);
}

result<value> evaluated(const param* x, std::string_view function, const std::string& why) {
  if (!x || !x->evaluated_result)
    return no_answer(function, why);
  return *x->evaluated_result;
}

// -- signals --------------------------------------------------------------------------

result<value> from_trigger(const run_answers& in, const std::string& name) {
  const auto* found = in.trigger_params ? in.trigger_params->find(name) : nullptr;
  if (found && !found->evaluated_result && found->literal)
    return *found->literal;
  return evaluated(found, "getFromSignal",
                   "the signal trigger of this run has no param " + bracketed(name));
}

result<value> from_signal(const run_answers& in, const arguments& args) {
  if (in.trigger_params && !in.signal)
    return no_answer("getFromSignal", "a workflow's params cannot read the event of signal "
                                        + bracketed(args[0]) + "; move the expression to a step");
  return found_or(in.signal ? in.signal(args[0], args[1]) : std::nullopt, "getFromSignal",
                  "the run was not started by a signal " + bracketed(args[0]) + " with a param "
                    + bracketed(args[1]));
}

result<value> from_dependency(const run_answers& in, const arguments& args) {
  constexpr std::string_view name = "getFromSignalDependency";
  if (!in.dependency || in.dependency_count == 0)
    return no_answer(name, "the step has no signal dependencies");
  auto index = parse_long(args[0]);
  if (!index || *index < 0 || static_cast<std::uint64_t>(*index) >= in.dependency_count)
    return no_answer(name, "the index is " + bracketed(args[0]) + ", the step has "
                             + std::to_string(in.dependency_count) + " signal dependencies");
  return found_or(in.dependency(static_cast<std::size_t>(*index), args[1]), name,
                  "signal dependency " + bracketed(args[0]) + " has no param "
                    + bracketed(args[1]));
}

// -- other steps ----------------------------------------------------------------------

result<value> from_step_state(const run_answers& in, const arguments& args) {
  constexpr std::string_view name = "getFromStep";
  auto of_step = " of step " + bracketed(args[0]) + ", which must have completed before";
  if (args[1] == "MAESTRO_STEP_STATUS") {
    auto found = in.status_of ? in.status_of(args[0]) : std::nullopt;
    if (!found)
      return no_answer(name, "found no status" + of_step);
    return value{*std::move(found)};
  }
  auto found = in.end_time_of ? in.end_time_of(args[0]) : std::nullopt;
  if (!found)
    return no_answer(name, "found no end time" + of_step);
  return value{*found};
}

template <class T>
value array_of(const std::vector<const param*>& items) {
  std::vector<T> out;
  out.reserve(items.size());
  for (const auto* x : items) {
    const auto* item = x && x->evaluated_result ? x->evaluated_result->as<T>() : nullptr;
    out.push_back(item ? *item : T{});
  }
  if constexpr (std::is_same_v<T, std::int64_t>)
    return value{model::int_seq{std::move(out)}};
  else
    return value{std::move(out)};
}

bool has_type(const std::vector<const param*>& items, std::initializer_list<param_type> types) {
  return std::any_of(items.begin(), items.end(), [&](const param* item) {
    return item && std::find(types.begin(), types.end(), item->type) != types.end();
  });
}

/// There are no arrays of arrays or maps, so each item is the JSON text of its value.
value json_texts_of(const std::vector<const param*>& items) {
  std::vector<std::string> out;
  out.reserve(items.size());
  for (const auto* item : items)
    out.push_back(item && item->evaluated_result ? to_json_text(*item->evaluated_result) : "null");
  return value{std::move(out)};
}

/// Outputs are typed by their JSON, so one iteration may report 1 and the next 0.5.
value doubles_of(const std::vector<const param*>& items) {
  std::vector<double> out(items.size());
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (!items[i] || !items[i]->evaluated_result)
      continue;
    if (const auto* real = items[i]->evaluated_result->as<double>())
      out[i] = *real;
    else if (const auto* whole = items[i]->evaluated_result->as<std::int64_t>())
      out[i] = static_cast<double>(*whole);
  }
  return value{std::move(out)};
}

bool has_collections(const std::vector<const param*>& items) {
  using enum param_type;
  return has_type(items, {string_map, string_array, long_array, double_array, boolean_array, map});
}

value array_of_items(const std::vector<const param*>& items, param_type first) {
  if (first == param_type::text)
    return array_of<std::string>(items);
  if (first == param_type::boolean)
    return array_of<bool>(items);
  return has_type(items, {param_type::decimal}) ? doubles_of(items) : array_of<std::int64_t>(items);
}

/// One value an iteration; those without a value give an empty text, 0, 0.0 or false.
result<value> from_foreach(const run_answers& in, const arguments& args) {
  constexpr std::string_view name = "getFromForeach";
  auto items = in.in_foreach ? in.in_foreach(args[0], args[1], args[2]) : std::nullopt;
  if (!items)
    return no_answer(name, bracketed(args[0]) + " is no completed foreach step before this step");
  if (items->empty())
    return value{std::vector<std::string>{}};
  auto typed = std::find_if(items->begin(), items->end(), [](const auto* x) { return x; });
  if (typed == items->end())
    return no_answer(name, "no iteration of " + bracketed(args[0]) + " has a step "
                             + bracketed(args[1]) + " with a param " + bracketed(args[2]));
  return has_collections(*items) ? json_texts_of(*items) : array_of_items(*items, (*typed)->type);
}

/// `text` as an item beside those of an array of this type; without a result if it is none.
param default_item(const std::string& text, param_type type) {
  const auto is_number = type == param_type::integer || type == param_type::decimal;
  param out;
  out.type = !is_number ? type : parse_long(text) ? param_type::integer : param_type::decimal;
  if (auto item = coerce("default", out.type, value{text}))
    out.evaluated_result = *std::move(item);
  return out;
}

/// The default is JSON text if the other items are.
result<value> from_foreach_or_default(const run_answers& in, const arguments& args) {
  auto items = in.in_foreach ? in.in_foreach(args[0], args[1], args[2]) : std::nullopt;
  if (!items || std::ranges::find(*items, nullptr) == items->end())
    return from_foreach(in, args);
  const auto typed = std::ranges::find_if(*items, [](const auto* x) { return x != nullptr; });
  if (typed == items->end() || has_collections(*items)) {
    std::vector<std::string> texts;
    for (const auto* item : *items)
      texts.push_back(item != nullptr ? to_json_text(*item->evaluated_result) : args[3]);
    return value{std::move(texts)};
  }
  const auto fallback = default_item(args[3], (*typed)->type);
  if (!fallback.evaluated_result)
    return no_answer(model::foreach_or_default,
                     "the default " + bracketed(args[3]) + " is no "
                       + std::string{type_name(*(*typed)->evaluated_result)}
                       + ", like the other values of " + bracketed(args[2]));
  std::ranges::replace(*items, nullptr, &fallback);
  return array_of_items(*items, (*typed)->type);
}

result<value> from_subworkflow(const run_answers& in, const arguments& args) {
  return evaluated(in.in_subworkflow ? in.in_subworkflow(args[0], args[1], args[2]) : nullptr,
                   "getFromSubworkflow",
                   "the subworkflow of step " + bracketed(args[0]) + " has no step "
                     + bracketed(args[1]) + " with an evaluated param " + bracketed(args[2])
                     + ", or was deleted or removed by retention");
}

// -- dispatch -------------------------------------------------------------------------

error unknown(std::string_view function, std::size_t count) {
  return kind::refuse(kind::validation, "There is no function params." + std::string{function}
                                          + " with " + std::to_string(count) + " arguments here");
}

result<value> unique_id(const run_answers& in, const arguments&) {
  if (!in.next_unique_id)
    return no_answer("nextUniqueId", "there are no unique ids here");
  return value{in.next_unique_id()};
}

result<value> environment(const run_answers& in, const arguments&) {
  return value{in.environment};
}

result<value> from_trigger_of(const run_answers& in, const arguments& args) {
  return from_trigger(in, args[0]);
}

result<value> from_signal_or_default(const run_answers& in, const arguments& args) {
  auto found = from_signal(in, args);
  return found ? found : result<value>{value{args[2]}};
}

struct function {
  std::string_view name;
  std::size_t argument_count;
  bool steps_only;
  result<value> (*answer)(const run_answers& in, const arguments& args);
};

constexpr function functions[] = {
  {"nextUniqueId", 0, false, unique_id},
  {"getExecutionEnvironment", 0, false, environment},
  {"getFromSignal", 1, false, from_trigger_of},
  {"getFromSignal", 2, false, from_signal},
  {"getFromSignalOrDefault", 3, false, from_signal_or_default},
  {"getFromSignalDependency", 2, true, from_dependency},
  {"getFromStep", 2, true, from_step_state},
  {"getFromForeach", 3, true, from_foreach},
  {model::foreach_or_default, 4, true, from_foreach_or_default},
  {"getFromSubworkflow", 3, true, from_subworkflow},
};

bool has(const std::vector<std::string>& all, const std::string& name) {
  return std::find(all.begin(), all.end(), name) != all.end();
}

} // namespace

result<value> run_functions::call(std::string_view function, const arguments& args) {
  for (const auto& x : functions)
    if (x.name == function && x.argument_count == args.size() && (at_step_ || !x.steps_only))
      return x.answer(answers_, args);
  return unknown(function, args.size());
}

result<value> dry_run_functions::call(std::string_view function, const arguments& args) {
  constexpr std::int64_t sample = 20'220'101;
  if (function == "nextUniqueId" && args.empty())
    return value{std::int64_t{1}};
  if (function == "getExecutionEnvironment" && args.empty())
    return value{environment_};
  if (function == "getFromSignalOrDefault" && args.size() == 3)
    return has(known_.signals, args[0]) ? value{sample} : value{args[2]};
  if (function != "getFromSignal" || args.empty() || args.size() > 2)
    return unknown(function, args.size());
  const auto& names = args.size() == 1 ? known_.params : known_.signals;
  if (!has(names, args[0]))
    return no_answer(function, "no signal trigger of the workflow has a "
                                 + std::string{args.size() == 1 ? "param " : "signal "}
                                 + bracketed(args[0]));
  return value{sample};
}

} // namespace tutti::params
