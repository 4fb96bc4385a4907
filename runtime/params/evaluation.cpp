#include "runtime/params/evaluation.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/base/stored_list_format.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/decimals.hpp"
#include "runtime/model/names/default_functions.hpp"
#include "runtime/model/signals/awaited_days.hpp"
#include "runtime/params/bracketed.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/interval_dates.hpp"
#include "runtime/params/iso_dates.hpp"
#include "runtime/params/kinds.hpp"
#include "runtime/params/masked.hpp"
#include "runtime/params/merge.hpp"
#include "runtime/params/pass_down.hpp"
#include "runtime/params/shadowing.hpp"
#include "runtime/params/spelling.hpp"
#include "runtime/params/stored_list.hpp"
#include "runtime/params/typed_reference.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

namespace tutti::params {

namespace {

using model::param;
using model::value;

constexpr std::string_view separator = "__";
constexpr std::size_t chain_max = 500;

/// The parameter's value, if the system knows it without an evaluation.
const system_default* derivable(std::string_view name, const param& x, bool at_step) {
  if (!x.expression)
    return nullptr;
  const auto* found = find_default(at_step ? step_defaults() : system_defaults(), name);
  return found && found->expression == *x.expression ? found : nullptr;
}

/// The values that an expression mentions, found before it runs: nothing else is supplied to it.
class supplied final : public scope {
public:
  explicit supplied(evaluation& outer) : outer_(outer) {}

  void add(std::string name, value x) { values_.append(std::move(name), std::move(x)); }

  result<value> resolve(std::string_view name) override {
    const auto* found = values_.find(name);
    return found ? *found : value{};
  }

  std::optional<value> in_params(std::string_view name) override {
    if (const auto* found = values_.find(name))
      return *found;
    return outer_.in_params(name);
  }

  result<value> call(std::string_view function, const std::vector<std::string>& args) override {
    auto out = outer_.call(function, args);
    call_failed_ = call_failed_ || !out;
    return out;
  }

  std::int64_t now() const override { return outer_.now(); }

  bool call_failed() const { return call_failed_; }

private:
  evaluation& outer_;
  model::value_map values_;
  bool call_failed_ = false;
};

/// The failure of an expression as clients of the original know it; the cause is a detail.
error failed_expression(std::string_view what, std::string_view name, std::string_view expression,
                        const error& cause) {
  auto out = kind::refuse(kind::invalid_expression,
                          "BAD_REQUEST - Expression " + std::string{what}
                            + " throws an exception for expr=" + bracketed(expression));
  out.details.push_back("Param " + bracketed(name) + ": " + cause.message);
  out.details.insert(out.details.end(), cause.details.begin(), cause.details.end());
  return out;
}

/// The names in `params['n']`, `params.get('n')`, `params.containsKey('n')` and `params.n`.
std::vector<std::string_view> literal_param_keys(std::string_view text) {
  constexpr std::string_view word = "params";
  const auto take = [&](std::string_view token) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    const auto found = text.starts_with(token);
    text.remove_prefix(found ? token.size() : 0);
    return found;
  };
  const auto in_name = [](unsigned char c) { return c == '_' || std::isalnum(c) != 0; };
  std::vector<std::string_view> out;
  for (auto at = text.find(word); at != std::string_view::npos; at = text.find(word)) {
    text.remove_prefix(at + word.size());
    if (take("[") || take(".get(") || take(".containsKey(")) {
      if (take("'") || take("\""))
        out.push_back(text.substr(0, text.find_first_of("'\"")));
    } else if (take(".")) {
      out.emplace_back(text.begin(), std::find_if_not(text.begin(), text.end(), in_name));
    }
  }
  return out;
}

error required(std::string_view name, const param& x) {
  return kind::refuse(kind::illegal_argument, bracketed(name) + " is a required parameter (type=["
                                                + std::string{model::to_string(x.type)} + "])");
}

/// For a step that has completed without the output that is read.
std::string missing_output_advice(host_functions* host, const model::param_map* own,
                                  std::string_view step_id, std::string_view name) {
  const std::string step{step_id};
  const auto status = host ? host->call("getFromStep", {step, "MAESTRO_STEP_STATUS"})
                           : result<value>{value{}};
  const auto* text = status ? status->as<std::string>() : nullptr;
  const auto fact = "Step " + bracketed(step) + (text ? " is " + *text + " and" : "")
                    + " has no such output; ";
  // An SDK has written the expression, so its user cannot change it.
  if (own != nullptr && own->contains("tutti_fingerprint"))
    return fact + "restart that step to compute it, or skip this step too";
  return fact + "for a default value, write params." + std::string{model::step_or_default} + "('"
         + step + "', '" + std::string{name} + "', 'DEFAULT')";
}

/// Loops and NoOp steps only pass the reference on, as it is or as JSON. Any other use would take it
/// for the items.
bool can_use_paged_list(model::step_type type, std::string_view name, const result<value>& raw) {
  if (name == "python" || name == "loop_params")
    return true;
  const auto* text = raw ? raw->as<std::string>() : nullptr;
  return (type == model::step_type::noop || type == model::step_type::foreach
          || type == model::step_type::while_)
         && text && text->find(stored_value_prefix) <= 1;
}

void add_note(param& x, const conversion_note& note) {
  if (!note.key.empty())
    x.meta.set(std::string{note.key}, "\"" + note.text + "\"");
}

} // namespace

status evaluation::evaluate_all() {
  for (auto& [name, x] : *writable_) {
    if (x.evaluated_time)
      continue;
    postponed_.clear();
    auto good = evaluate(name, x);
    if (!good)
      return good;
  }
  return unit{};
}

void evaluation::evaluate_where_possible() {
  for (auto& [name, x] : *writable_) {
    postponed_.clear();
    if (!x.evaluated_time && !evaluate(name, x))
      met_cycle_ = false;
  }
}

status evaluation::evaluate(std::string_view name, param& x) {
  if (std::find(chain_.begin(), chain_.end(), name) != chain_.end()) {
    met_cycle_ = true;
    return cyclic(name);
  }
  if (chain_.size() >= chain_max)
    return kind::refuse(kind::illegal_argument, "Param " + bracketed(name)
                                                  + " is at the end of a chain of more than "
                                                  + std::to_string(chain_max) + " references");
  chain_.push_back(name);
  const auto outer = std::exchange(origin_, model::param_origin{0});
  const auto lists_before = paged_list_reads_;
  auto raw = raw_result(name, x);
  const auto read = std::exchange(origin_, outer);
  chain_.pop_back();
  if (paged_list_reads_ != lists_before && around_.step
      && !can_use_paged_list(around_.step->type, name, raw))
    return kind::refuse(kind::validation,
                        "Param " + bracketed(name)
                          + " reads a list that is too long for a param. Only a foreach loop or a "
                            "Python step can read it; pass it to other steps as a file");
  if (!raw)
    return raw.error();
  if (is_array_type(x.type) && is_paged_list(*raw)) {
    raw = with_list_type(*raw, x.type);
    x.type = model::param_type::text;
  }
  const auto keeps_type = typed_reference(x).has_value();
  const auto type = keeps_type && x.type == model::param_type::text ? model::make_param(*raw).type
                                                                    : x.type;
  conversion_note note;
  auto typed = coerce(name, type, *std::move(raw), &note);
  if (!typed)
    return typed.error();
  if (x.origin != 0 || read != 0)
    track_origin(name, x, read, *typed);
  x.evaluated_result = *std::move(typed);
  x.evaluated_time = around_.now;
  if (keeps_type && type != model::param_type::text) {
    // A literal must have the type of its param.
    x.type = type;
    x.literal = to_final_definition(x).literal;
    set_spelling(x, read_spelling_);
  }
  add_note(x, note);
  return unit{};
}

/// Evaluates a param of the map before its turn, unless it depends on what is being evaluated.
status evaluation::evaluate_ahead(std::string_view name) {
  auto* x = writable_ ? writable_->find(name) : nullptr;
  if (!x || x->evaluated_time
      || std::find(postponed_.begin(), postponed_.end(), x) != postponed_.end())
    return unit{};
  met_cycle_ = false;
  auto good = evaluate(name, *x);
  if (good || !met_cycle_)
    return good;
  met_cycle_ = false;
  // Trying it again for each reference could take exponential time.
  postponed_.push_back(x);
  return unit{};
}

error evaluation::cyclic(std::string_view name) const {
  auto out = kind::refuse(kind::illegal_argument,
                          (around_.step ? "In step " + bracketed(around_.step->step_id)
                                        : "In workflow " + bracketed(around_.instance->workflow_id))
                            + ", param " + bracketed(name)
                            + " definition contains a cyclic reference chain");
  std::string chain;
  for (auto at = std::find(chain_.begin(), chain_.end(), name); at != chain_.end(); ++at)
    chain += std::string{*at} + " -> ";
  out.details.push_back("The chain is " + chain + std::string{name});
  return out;
}

result<value> evaluation::raw_result(std::string_view name, const param& x) {
  if (const auto* known = derivable(name, x, around_.step != nullptr)) {
    auto others = [this](std::string_view other) { return resolve(other); };
    if (auto out = known->compute(*known, *around_.instance, around_.step, others))
      return *std::move(out);
  }
  if (x.expression)
    return evaluate_expression(name, *x.expression);
  if (const auto reference = typed_reference(x))
    return resolve(*reference);
  if (x.literal)
    return literal_result(*x.literal);
  return required(name, x);
}

result<value> evaluation::evaluate_expression(std::string_view name, std::string_view expression) {
  auto outermost = chain_.empty();
  if (outermost)
    chain_.push_back(name);
  auto out = run_expression(name, expression);
  if (outermost)
    chain_.pop_back();
  return out;
}

/// At workflow level `params` holds only `names`, so those that it is asked for are added.
status evaluation::add_param_keys(std::string_view expression, std::vector<std::string>& names) {
  for (auto key : literal_param_keys(expression)) {
    if (auto good = evaluate_ahead(key); !good)
      return good;
    const auto* own = own_ ? own_->find(key) : nullptr;
    const auto known = own ? own->evaluated_time.has_value()
                           : find_default(system_defaults(), key) != nullptr;
    if (known && std::find(names.begin(), names.end(), key) == names.end())
      names.emplace_back(key);
  }
  return unit{};
}

result<value> evaluation::run_expression(std::string_view name, std::string_view expression) {
  auto mentioned = around_.evaluator->references(expression);
  if (!mentioned)
    return mentioned.error().kind.empty()
             ? failed_expression("validator", name, expression, mentioned.error())
             : mentioned.error();
  if (!around_.step
      && std::find(mentioned->begin(), mentioned->end(), "params") != mentioned->end())
    if (auto good = add_param_keys(expression, *mentioned); !good)
      return good.error();
  supplied names{*this};
  for (auto& x : *mentioned) {
    if (x == "params")
      continue;
    auto found = resolve(x);
    if (!found)
      return found;
    names.add(std::move(x), *std::move(found));
  }
  auto out = around_.evaluator->evaluate(expression, names);
  if (out || (!names.call_failed() && !out.error().kind.empty()))
    return out;
  return failed_expression("evaluation", name, expression, out.error());
}

/// Resolves names as the evaluation does, but a number to the way in which it was written.
class evaluation::spelling_scope final : public scope {
public:
  explicit spelling_scope(evaluation& outer) : outer_(outer) {}

  result<value> resolve(std::string_view name) override {
    outer_.read_spelling_.clear();
    auto found = outer_.resolve(name);
    if (found && is_spelling_of(outer_.read_spelling_, *found))
      return value{outer_.read_spelling_};
    return found;
  }

  result<value> call(std::string_view function, const std::vector<std::string>& args) override {
    return outer_.call(function, args);
  }

private:
  evaluation& outer_;
};

result<std::string> evaluation::interpolated(std::string_view text) {
  spelling_scope names{*this};
  return interpolate(text, names);
}

result<value> evaluation::literal_result(const value& x) {
  if (const auto* text = x.as<std::string>()) {
    auto out = interpolated(*text);
    if (!out)
      return out.error();
    return value{*std::move(out)};
  }
  if (const auto* texts = x.as<std::vector<std::string>>()) {
    std::vector<std::string> out;
    out.reserve(texts->size());
    for (const auto& text : *texts) {
      auto item = interpolated(text);
      if (!item)
        return item.error();
      out.push_back(*std::move(item));
    }
    return value{std::move(out)};
  }
  if (const auto* entries = x.as<model::string_map>()) {
    model::string_map out;
    for (const auto& [key, text] : *entries) {
      auto name = interpolated(key);
      auto item = name ? interpolated(text) : name;
      if (!item)
        return item.error();
      if (out.contains(*name))
        return kind::refuse(kind::illegal_argument, "Param " + bracketed(current())
                                                      + " has the key " + bracketed(*name)
                                                      + " twice after interpolation");
      out.append(*std::move(name), *std::move(item));
    }
    return value{std::move(out)};
  }
  if (const auto* entries = x.as<model::param_map>())
    return map_result(*entries);
  if (const auto* number = x.as<model::decimal>())
    return value{model::to_double(*number)};
  return x;
}

result<model::value_map> evaluation::evaluate_entries(std::string_view name,
                                                      const model::param_map& entries) {
  chain_.push_back(name);
  auto out = map_result(entries);
  chain_.pop_back();
  if (!out)
    return out.error();
  for (const auto& [key, entry] : entries)
    if (const auto found = entry_origins_.find(&entry);
        around_.trace && found != entry_origins_.end())
      around_.trace->entries.set(key, found->second);
  return *out->as<model::value_map>();
}

/// Entries cannot refer to each other, and their results keep their own types.
result<value> evaluation::map_result(const model::param_map& entries) {
  model::value_map out;
  out.reserve(entries.size());
  for (const auto& [name, entry] : entries) {
    const auto outer = std::exchange(origin_, model::param_origin{0});
    const auto reference = typed_reference(entry);
    auto item = entry.expression ? evaluate_expression(name, *entry.expression)
                : reference      ? resolve(*reference)
                : entry.literal  ? literal_result(*entry.literal)
                                 : result<value>{required(name, entry)};
    if (origin_ != 0)
      entry_origins_[&entry] = origin_;
    origin_ |= outer;
    if (!item)
      return item;
    if (const auto* numbers = item->as<std::vector<model::decimal>>()) {
      auto doubles = coerce(name, model::param_type::double_array, value{*numbers});
      if (!doubles)
        return doubles;
      item = std::move(doubles);
    }
    out.append(name, *std::move(item));
  }
  return value{std::move(out)};
}

// -- names ----------------------------------------------------------------------------------------

result<value> evaluation::resolve(std::string_view name) {
  return around_.step ? resolve_in_step(name) : resolve_in_workflow(name);
}

std::optional<value> evaluation::in_params(std::string_view name) {
  if (!around_.step)
    return std::nullopt;
  const auto* shared = around_.workflow_params ? around_.workflow_params->find(name) : nullptr;
  if (shared && shared->evaluated_result)
    return read_result(*shared);
  const auto* known = shared ? nullptr : find_default(system_defaults(), name);
  auto out = known ? default_value(*known) : result<value>{value{}};
  return out && !out->is_null() ? std::optional{*std::move(out)} : std::nullopt;
}

result<value> evaluation::default_value(const system_default& x) {
  auto out = x.derive(*around_.instance, around_.step);
  if (out.is_null())
    return evaluate_expression(x.name, x.expression);
  return out;
}

/// Reads a param of a step, which may be an output that masking has changed.
result<value> evaluation::read_output(const param& x, std::string_view name,
                                      std::string_view step_id) {
  if (auto ok = check_not_masked(x, name, step_id); !ok)
    return ok.error();
  return read_result(x);
}

result<value> evaluation::own_value(std::string_view name, const param& x) {
  if (!x.evaluated_time) {
    auto* mine = writable_ ? writable_->find(name) : nullptr;
    if (!mine)
      return kind::refuse(kind::internal, "Param " + bracketed(name) + " has no evaluated result");
    auto good = evaluate(name, *mine);
    if (!good)
      return good.error();
  }
  if (x.evaluated_result)
    return around_.step ? read_output(x, name, around_.step->step_id) : read_result(x);
  return kind::refuse(kind::internal, "Param " + bracketed(name) + " has no evaluated result");
}

result<value> evaluation::resolve_in_workflow(std::string_view name) {
  if (const auto* own = own_ ? own_->find(name) : nullptr)
    return own_value(name, *own);
  if (const auto* known = find_default(system_defaults(), name))
    return default_value(*known);
  if (const auto date = date_of_iso_name(name)) {
    const auto found = resolve(*date);
    return found ? result<value>{to_iso_date(*found)} : found;
  }
  if (is_interval_date(name))
    return interval_date(name, *around_.instance, [this](auto other) { return resolve(other); });
  auto at = name.find(separator);
  if (at != std::string_view::npos)
    return from_signal(name.substr(0, at), name.substr(at + separator.size()));
  auto message = "Param " + bracketed(current()) + " referenced a non-existing param "
                 + bracketed(name) + " in workflow " + bracketed(around_.instance->workflow_id);
  return with_reason(kind::refuse(kind::validation, std::move(message)),
                     error_reason::invalid_parameter, {{"undefined_param", name}});
}

bool evaluation::hides_workflow_param(std::string_view name, const param& own) const {
  // In a while, a step's param with the name of a loop param is the value of the next iteration.
  if (around_.while_values && around_.while_values->contains(name))
    return false;
  // A loop evaluates `loop_params` first, which must still see what a restart gives to the step.
  const auto type = around_.step->type;
  const auto given_to_loop = (type == model::step_type::foreach || type == model::step_type::while_)
                             && own.source && !is_system(*own.source)
                             && own.source != model::param_source::definition;
  return (given_to_loop || own_param_wins(type, name))
         && own.source != model::param_source::system_default
         && ((around_.workflow_params && around_.workflow_params->contains(name))
             || find_default(system_defaults(), name) != nullptr);
}

result<value> evaluation::resolve_in_step(std::string_view name) {
  if (name.find(separator) != std::string_view::npos)
    return across_steps(name);
  const auto* own = own_ ? own_->find(name) : nullptr;
  if (own && !own->evaluated_time && hides_workflow_param(name, *own))
    if (auto good = evaluate_ahead(name); !good)
      return good.error();
  if (own && own->evaluated_time)
    return own_value(name, *own);
  if (const auto* known = own ? nullptr : find_default(step_defaults(), name))
    return default_value(*known);
  const auto* shared = around_.workflow_params ? around_.workflow_params->find(name) : nullptr;
  if (shared && shared->evaluated_result)
    return read_result(*shared);
  const auto* known = shared ? nullptr : find_default(system_defaults(), name);
  if (known)
    return default_value(*known);
  if (own)
    return own_value(name, *own);
  if (const auto date = date_of_iso_name(name)) {
    const auto found = resolve(*date);
    return found ? result<value>{to_iso_date(*found)} : found;
  }
  if (is_interval_date(name))
    return interval_date(name, *around_.instance, [this](auto other) { return resolve(other); });
  // Only a step that is satisfied has anything evaluated.
  if (name == satisfied_param)
    return value{true};
  const auto type = around_.step->type;
  const auto advice = type == model::step_type::shell || type == model::step_type::kubernetes
                          || type == model::step_type::notebook
                        ? "; for the shell's own variable write $$" + std::string{name}
                        : "";
  return kind::refuse(kind::internal, "Cannot find the referenced param " + bracketed(name)
                                        + " in step " + bracketed(around_.step->step_id)
                                        + " or upstream steps or the workflow" + advice);
}

// -- other steps ----------------------------------------------------------------------------------

const param* evaluation::upstream_param(std::string_view step_id, std::string_view name) const {
  if (!around_.upstream || !*around_.upstream)
    return nullptr;
  return (*around_.upstream)(step_id, name);
}

/// `step__param`. Where underscores allow two readings, the step that exists counts.
result<value> evaluation::across_steps(std::string_view name) {
  auto first = name.find(separator);
  auto param_of = [&](std::size_t at) { return name.substr(at + separator.size()); };
  auto step_id = name.substr(0, first);
  if (name.rfind(separator) == first)
    return step_param(step_id, param_of(first));
  auto longer_id = name.substr(0, first + 1);
  auto exists = [&](std::string_view id) {
    return id == around_.step->step_id || upstream_param(id, "step_id") != nullptr;
  };
  auto shorter = exists(step_id);
  auto longer = exists(longer_id);
  if (shorter && longer)
    return kind::refuse(kind::internal, "The reference " + bracketed(name) + " is ambiguous: steps "
                                          + bracketed(step_id) + " and " + bracketed(longer_id)
                                          + " both exist");
  return longer ? step_param(longer_id, param_of(first + 1)) : step_param(step_id, param_of(first));
}

result<value> evaluation::step_param(std::string_view step_id, std::string_view name) {
  if (step_id == around_.step->step_id) {
    if (const auto* own = own_ ? own_->find(name) : nullptr)
      return own_value(name, *own);
    if (const auto* known = find_default(step_defaults(), name))
      return default_value(*known);
    if (name == satisfied_param)
      return value{true};
    return kind::refuse(kind::internal, "Cannot find the referenced param " + bracketed(name)
                                          + " in the own step " + bracketed(step_id));
  }
  const auto* found = upstream_param(step_id, name);
  if (found && found->evaluated_result)
    return read_output(*found, name, step_id);
  return from_signal(step_id, name);
}

// -- functions ------------------------------------------------------------------------------------

/// `signal__param`. What is no param of a completed step may be one of a signal.
result<value> evaluation::from_signal(std::string_view signal, std::string_view name) {
  auto out = ask_host("getFromSignal", {std::string{signal}, std::string{name}});
  if (out)
    return out;
  const auto* failed = own_ ? own_->find("failed_step") : nullptr;
  const auto has_failed = failed && failed->literal == value{std::string{signal}};
  const auto advice = !around_.step ? std::string{}
                      : has_failed
                        ? ". Step " + bracketed(signal)
                            + " has failed, so it has no outputs; a hook can read failure_message "
                              "and failure_log"
                      : upstream_param(signal, "step_id")
                        ? ". " + missing_output_advice(around_.host, own_, signal, name)
                        : ". A step can read only steps that are upstream of it, or of "
                          "a loop around it: add a transition, or set dag: sequential. "
                          "If the step may not have run, write params.getFromStep('"
                            + std::string{signal} + "', '" + std::string{name}
                            + "'), which is looked up only when it is reached";
  auto reference = std::string{signal} + std::string{separator} + std::string{name};
  return kind::refuse(kind::invalid_expression,
                      "Failed to evaluate the param with a definition: " + bracketed(reference)
                        + ", which param " + bracketed(current()) + " needs. There is no "
                        + (around_.step ? "completed step or " : "") + "signal " + bracketed(signal)
                        + " with a param " + bracketed(name) + advice);
}

result<value> evaluation::ask_host(std::string_view function,
                                   const std::vector<std::string>& args) {
  if (!around_.host)
    return kind::refuse(kind::validation,
                        "The function params." + std::string{function} + " is not available here");
  auto out = around_.host->call(function, args);
  const auto from = around_.host->last_origin();
  origin_ |= from;
  // A workflow trusts those who announce its signals, unless it lists the params of `run`.
  const auto* lists = around_.instance->param_access;
  if (out && (from & model::origin::announced) != 0 && lists && lists->allowed_params)
    origin_ |= model::origin::restricted(*out);
  return out;
}

result<value> evaluation::call(std::string_view function, const std::vector<std::string>& args) {
  if (function == "getFromInstance" && args.size() == 1)
    return instance_field(*around_.instance, args[0], around_.step != nullptr);
  if (function == model::add_days_function && args.size() == 2)
    return add_workflow_days(*around_.instance, args[0], args[1]);
  if (function == "getFromStep" && args.size() == 1 && around_.step)
    return step_field(*around_.step, args[0]);
  const auto has_default = function == model::step_or_default && args.size() == 3;
  if ((has_default || (function == "getFromStep" && args.size() == 2)) && around_.step) {
    if (args[1] == "MAESTRO_STEP_STATUS" || args[1] == "MAESTRO_STEP_END_TIME")
      return ask_host("getFromStep", {args[0], args[1]});
    const auto* found = upstream_param(args[0], args[1]);
    if (found && found->evaluated_result)
      return read_output(*found, args[1], args[0]);
    // The default does not stand in for a step that is not upstream, or is misspelled.
    const auto has_completed = upstream_param(args[0], "step_id") != nullptr;
    if (has_default && has_completed)
      return value{args[2]};
    return kind::refuse(
      kind::internal,
      "Cannot find the param " + bracketed(args[1]) + " of step " + bracketed(args[0])
        + " among the completed steps before step " + bracketed(around_.step->step_id)
        + (has_completed ? ". " + missing_output_advice(around_.host, own_, args[0], args[1])
                         : "; add a transition if it is not upstream"));
  }
  return ask_host(function, args);
}

} // namespace tutti::params
