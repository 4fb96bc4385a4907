#include "runtime/engine/entities/step/questions.hpp"

#include "runtime/engine/entities/step/loops/foreach.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/engine/rules/graph/asked_values.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/engine/state/run.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/engine/state/signal_events.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/names/default_functions.hpp"
#include "runtime/model/strict_params.hpp"
#include "runtime/params/kinds.hpp"
#include "runtime/params/masked.hpp"

#include <algorithm>

namespace tutti::engine {

namespace kind = params::kind;

namespace {

constexpr std::string_view from_foreach = "getFromForeach";
constexpr std::string_view from_subworkflow = "getFromSubworkflow";
constexpr std::string_view from_while = "getFromWhile";
constexpr std::string_view from_signal_event = "getFromSignal";

/// The newest event of the signal that the run was started for; 0 if there is none.
std::int64_t trigger_event_of(const run_context& run, const std::string& signal) {
  std::int64_t newest = 0;
  for (const auto& event : signal_events_of(run.signals(), run.initiator()))
    if (event.name == model::name_used_by(run.defining_workflow(), signal))
      newest = std::max(newest, event.seq_id);
  return newest;
}

std::int64_t chunks_of(std::int64_t iterations) {
  return (iterations + chunk_size - 1) / chunk_size;
}

/// The answers to a question, one for each iteration that is no gap; null where there is no value.
std::vector<const model::param*> all_answers(const step_memory& mem, std::int64_t number,
                                             const step_question& question, bool is_taken_only) {
  const auto gaps = gaps_of(mem, question.args[0]);
  std::vector<const model::param*> out;
  std::int64_t iteration = 0;
  for (std::int64_t chunk = 0; chunk < question.parts; ++chunk) {
    auto part = mem.answers.find({number, chunk});
    if (part == mem.answers.end())
      continue;
    for (auto& x : part->second)
      if (!gaps.contains(++iteration) && !(is_taken_only && is_untaken(x)))
        out.push_back(x.evaluated_result ? &x : nullptr);
  }
  return out;
}

/// The first iteration that is no gap and has answered with a NULL; 0 if there is none.
std::int64_t first_null(const step_memory& mem, std::int64_t number) {
  const auto& question = mem.state.questions.at(static_cast<std::size_t>(number));
  const auto gaps = gaps_of(mem, question.args[0]);
  for (const auto& [place, values] : mem.answers) {
    auto iteration = place.second * chunk_size;
    if (place.first == number)
      for (const auto& x : values)
        if (++iteration; is_null_result(x) && !gaps.contains(iteration))
          return iteration;
  }
  return 0;
}

error null_in_loop(const step_question& question, std::int64_t iteration) {
  return kind::refuse(kind::internal,
                      "getFromForeach: the query of [" + question.args[1] + "] returned NULL or no "
                        + "column for [" + question.args[2] + "] in iteration "
                        + std::to_string(iteration) + " of [" + question.args[0]
                        + "]; use COALESCE, or call params.getFromForeachOrDefault");
}

/// An array of numbers, strings or booleans has no item that stands for a missing value.
status check_no_placeholder(const step_question& question,
                            const std::vector<const model::param*>& values) {
  using enum model::param_type;
  const auto is_scalar = [](const model::param* item) {
    return item != nullptr
           && (item->type == text || item->type == integer || item->type == decimal
               || item->type == boolean);
  };
  if (std::ranges::count(values, nullptr) == 0 || std::ranges::none_of(values, is_scalar))
    return unit{};
  return kind::refuse(kind::internal,
                      "getFromForeach: the step [" + question.args[1] + "] has succeeded without ["
                        + question.args[2] + "] in some iterations of [" + question.args[0]
                        + "]; report that output, or call params.getFromForeachOrDefault");
}

std::optional<model::value> value_of(const model::signal_values& all, std::string_view param,
                                     model::param_origin& origin) {
  auto* found = all.find(param);
  if (!found)
    return std::nullopt;
  origin = found->origin;
  return std::visit([](auto& x) { return model::value{x}; }, found->v);
}

/// A child also restricts the parent's own values if the parent's owner has only `run` on it. So a
/// restricted value comes back with the origins that the parent's params have.
model::param_origin origin_from_child(model::param_origin in_child, const run_context& parent) {
  model::param_origin out = 0;
  if (model::origin::is_restricted_or_listed(in_child))
    for (const auto& x : params_for_lookup(parent))
      out |= x.second.origin;
  return out;
}

error not_a_completed_while(const std::string& step_id) {
  return kind::refuse(kind::internal, "getFromWhile: [" + step_id
                                        + "] is not a while loop that completed before this step");
}

/// The final value of a loop param of a while; without a result if there is no such param.
model::param final_loop_value(const step_memory& mem, const std::string& name) {
  model::param out;
  const auto* value = mem.state.repeat->values.find(name);
  if (!value)
    return out;
  out.type = model::make_param(*value).type;
  out.evaluated_result = *value;
  out.origin = origin_of_reported(*value, *mem.run, mem.params.get());
  const auto initial = loop_value_origins(mem.params ? *mem.params : model::param_map{});
  if (const auto* origin = initial.find(name))
    out.origin |= *origin;
  return out;
}

} // namespace

step_functions::step_functions(const step_memory& memory, const surroundings& around, bool may_ask)
  : mem_(memory),
    around_(around),
    may_ask_(may_ask),
    functions_(answers_, true),
    ids_(around) {
  answers_.environment = around.options->environment;
  answers_.next_unique_id = [this] { return ids_.next(); };
  answers_.status_of = [this](std::string_view step) -> std::optional<std::string> {
    auto found = ended(step);
    if (!found)
      return std::nullopt;
    return std::string{model::to_string(found->status)};
  };
  answers_.end_time_of = [this](std::string_view step) -> std::optional<std::int64_t> {
    auto found = ended(step);
    if (!found || found->end_time == 0)
      return std::nullopt;
    return found->end_time;
  };
  if (auto& signals = memory.run->signals()) {
    answers_.trigger_params = &signals->params;
    answers_.signal = [this, &signals](std::string_view signal, std::string_view param) {
      auto* found = signals->by_name.find(model::name_used_by(mem_.run->defining_workflow(), signal));
      return found ? value_of(*found, param, origin_) : std::nullopt;
    };
  }
  answers_.dependency_count = memory.state.matched.size();
  answers_.dependency = [this](std::size_t index, std::string_view param) {
    return value_of(mem_.state.matched[index], param, origin_);
  };
}

result<model::value> step_functions::call(std::string_view function,
                                          const std::vector<std::string>& args) {
  origin_ = 0;
  auto below = (function == from_foreach || function == from_subworkflow) && args.size() == 3;
  const auto has_default = (function == model::foreach_or_default
                            || function == model::subworkflow_or_default)
                           && args.size() == 4;
  // Questions name a step below; that of a while has none.
  auto out = function == from_while && args.size() == 2
               ? call_below(function, {args[0], "", args[1]})
             : has_default
               ? call_below(model::without_default(function), {args[0], args[1], args[2]}, &args[3])
             : below ? call_below(function, args)
                     : functions_.call(function, args);
  if (broken_)
    return *broken_;
  if (!out && function == from_signal_event && args.size() == 2)
    return from_payload(args, out.error());
  return out;
}

result<model::value> step_functions::from_payload(const std::vector<std::string>& args,
                                                  error no_param) {
  step_question next;
  next.function = from_signal_event;
  next.args = {args[0], "", args[1]};
  const auto& sent = mem_.state.questions;
  for (std::size_t i = 0; i < sent.size(); ++i) {
    if (sent[i].function != next.function || sent[i].args != next.args)
      continue;
    if (!sent[i].found)
      return kind::refuse(kind::internal, "getFromSignal: the event of signal [" + args[0]
                                            + "] has expired, so its payload is gone");
    const auto answer = mem_.answers.find({static_cast<std::int64_t>(i), 0});
    if (answer == mem_.answers.end())
      return no_param;
    origin_ = answer->second.front().origin;
    return *answer->second.front().evaluated_result;
  }
  if (!may_ask_ || trigger_event_of(*mem_.run, args[0]) == 0)
    return no_param;
  question_ = std::move(next);
  return error{ec::unavailable, "waits for the payload of signal [" + args[0] + "]"};
}

// -- steps of this run ----------------------------------------------------------------------------

std::optional<step_functions::ended_step> step_functions::ended(std::string_view step) {
  if (step == mem_.id.step_id) {
    auto& state = mem_.state.state;
    if (!model::is_complete(state.status))
      return std::nullopt;
    return ended_step{state.status, state.end_time.value_or(0), mem_.id.run_id};
  }
  if (mem_.run->workflow->position(step) == compiled_workflow::npos)
    return std::nullopt;
  if (mem_.upstream)
    for (auto& x : *mem_.upstream)
      if (x.step_id == step)
        return ended_step{x.status, x.end_time, mem_.id.run_id};
  if (const auto* x = find_carried(mem_.run->spec, step); x && !is_in_dag(*mem_.run, step))
    return ended_step{x->status, x->end_time, x->run_id};
  return ended_in_rows(std::string{step});
}

std::optional<step_functions::ended_step> step_functions::ended_in_rows(const std::string& step) {
  auto id = mem_.id;
  id.step_id = step;
  auto found = load_current_attempt(id, *around_.rows);
  if (!found) {
    broken_ = found.error();
    return std::nullopt;
  }
  auto& state = found->state;
  const auto is_final = model::is_terminal(state.status) && !model::is_retryable(state.status);
  if (!model::is_complete(state.status) && !(is_final && mem_.run->workflow->rules))
    return std::nullopt;
  return ended_step{state.status, state.end_time.value_or(0), mem_.id.run_id};
}

// -- loops and subworkflows -----------------------------------------------------------------------

// NOLINTNEXTLINE(misc-no-recursion): see `answered`
result<model::value> step_functions::call_below(std::string_view function,
                                                const std::vector<std::string>& args,
                                                const std::string* fallback) {
  auto& asked = mem_.state.questions;
  for (std::size_t i = 0; i < asked.size(); ++i)
    if (asked[i].function == function && asked[i].args == args)
      return answered(i, fallback);
  if (!may_ask_)
    return kind::refuse(kind::validation,
                        "The function params." + std::string{function}
                          + " cannot be called in a condition; call it in a param of the step");
  // A step that the definition does not have would never answer.
  if (mem_.run->workflow->position(args[0]) == compiled_workflow::npos) {
    answers_.in_foreach = nullptr;
    answers_.in_subworkflow = nullptr;
    return function == from_while ? not_a_completed_while(args[0])
                                  : functions_.call(function, args);
  }
  // An evaluation waits for one thing at a time.
  step_question next;
  next.function = function;
  next.args = args;
  question_ = std::move(next);
  return error{ec::unavailable, "waits for values of [" + args[0] + "]"};
}

// NOLINTNEXTLINE(misc-no-recursion): once, without a fallback
result<model::value> step_functions::answered(std::size_t number, const std::string* fallback) {
  auto& question = mem_.state.questions[number];
  if (question.total > around_.options->params_max_chars)
    return error{
      ec::bad_request,
      "The loop [" + question.args[0] + "] has " + std::to_string(question.total)
        + " iterations, too many for the size limit of a step's params (option params-max-chars)"};
  auto values = all_answers(mem_, static_cast<std::int64_t>(number), question, false);
  if (question.function == from_while)
    return while_value(question, values.empty() ? nullptr : values.front());
  if (values.empty() && question.total > 0)
    return kind::refuse(kind::internal, "getFromForeach: no iteration of [" + question.args[0]
                                          + "] has a step [" + question.args[1]
                                          + "] that succeeded");
  if (const auto at = first_null(mem_, static_cast<std::int64_t>(number)); at != 0 && !fallback)
    return null_in_loop(question, at);
  if (!fallback && question.function == from_foreach
      && model::collects_taken_only(mem_.definition())) {
    values = all_answers(mem_, static_cast<std::int64_t>(number), question, true);
    TUTTI_TRY(check_no_placeholder(question, values));
  }
  // Each step that has run has a `step_id`. The default must not hide a misspelled step, or a run
  // that retention has removed.
  if (fallback && question.total > 0 && std::ranges::count(values, nullptr) == std::ssize(values)) {
    auto has_run = call_below(question.function, {question.args[0], question.args[1], "step_id"});
    if (!has_run || question.function == from_subworkflow)
      return has_run ? model::value{*fallback} : std::move(has_run);
  }
  for (const auto* x : values)
    if (auto ok = x ? params::check_not_masked(*x, question.args[2], question.args[1]) : unit{};
        !ok)
      return ok.error();
  for (const auto* x : values)
    origin_ |= x ? x->origin : model::param_origin{0};
  if (question.function == from_subworkflow)
    origin_ = origin_from_child(origin_, *mem_.run);
  answers_.in_foreach = nullptr;
  answers_.in_subworkflow = nullptr;
  if (question.found)
    answers_.in_foreach = [&](auto...) { return std::optional{values}; };
  if (question.found && !values.empty())
    answers_.in_subworkflow = [&](auto...) { return values.front(); };
  if (fallback && question.function == from_foreach)
    return functions_.call(model::foreach_or_default,
                           {question.args[0], question.args[1], question.args[2], *fallback});
  return functions_.call(question.function, question.args);
}

result<model::value> step_functions::while_value(const step_question& question,
                                                 const model::param* answer) {
  if (!question.found)
    return not_a_completed_while(question.args[0]);
  if (!answer)
    return kind::refuse(kind::internal, "getFromWhile: [" + question.args[2]
                                          + "] is not in the loop_params of [" + question.args[0]
                                          + "]");
  origin_ = answer->origin;
  return *answer->evaluated_result;
}

interval_set gaps_of(const step_memory& mem, const std::string& loop_id) {
  interval_set gaps;
  for (const auto& [place, values] : mem.answers) {
    const auto& question = mem.state.questions.at(static_cast<std::size_t>(place.first));
    if (question.args[0] != loop_id)
      continue;
    auto iteration = place.second * chunk_size;
    for (const auto& x : values)
      if (++iteration > question.total - question.unreached || is_gap(x)
          || question.gaps.contains(iteration))
        gaps.add(iteration);
  }
  return gaps;
}

values_told place_of_values(const step_memory& mem, const ask_values& what) {
  values_told out;
  out.step_uuid = what.step_uuid;
  out.question = what.question;
  out.chunk = what.chunk;
  if (mem.state.attempt == 0 || !model::is_complete(mem.state.state.status))
    return out;
  if (auto& loop = mem.state.loop; loop && what.function == from_foreach) {
    out.found = true;
    out.workflow_id = loop->inline_id;
    out.run_id = loop->inline_run;
    out.total = loop->total;
    out.unreached = loop->total
                    - std::min(loop->total, std::max(loop->next, loop->ancestor_iterations));
    out.gaps = set_difference(set_between(1, loop->total), ended_iterations(*loop));
  } else if (mem.state.repeat && what.function == from_while) {
    out.found = true;
    out.total = 1;
    out.values.push_back(final_loop_value(mem, what.param));
  } else if (auto& child = mem.state.child;
             child && child->instance_id != 0 && what.function == from_subworkflow) {
    out.found = true;
    out.workflow_id = child->workflow_id;
    out.instance_id = child->instance_id;
    out.run_id = child->run_id;
    out.total = 1;
  }
  return out;
}

namespace {

/// Which run of this instance has completed the step.
entity_id asked_step(const step_memory& mem, const std::string& step) {
  auto id = mem.id;
  id.step_id = step;
  for (auto& x : mem.run->spec.carried)
    if (x.step_id == step && x.run_id != 0 && model::is_complete(x.status)
        && !is_in_dag(*mem.run, step))
      id.run_id = x.run_id;
  return id;
}

ask_values message_of(const step_memory& mem, std::int64_t number, const step_question& question) {
  ask_values what;
  what.asker = mem.id;
  what.step_uuid = mem.state.step_uuid;
  what.question = number;
  what.function = question.function;
  what.step_id = question.args[1];
  what.param = question.args[2];
  return what;
}

} // namespace

void ask_place(const step_memory& mem, std::int64_t number, const step_question& question,
               outcome& out) {
  auto what = message_of(mem, number, question);
  what.chunk = -1;
  if (question.function != from_signal_event)
    return send(out, asked_step(mem, question.args[0]), std::move(what));
  what.first = trigger_event_of(*mem.run, question.args[0]);
  const auto signal = model::name_used_by(mem.run->defining_workflow(), question.args[0]);
  send(out, signal_entity(signal), std::move(what));
}

void take_place(step_question& question, const values_told& x) {
  question.located = true;
  question.found = x.found;
  question.workflow_id = x.workflow_id;
  question.instance_id = x.instance_id;
  question.run_id = x.run_id;
  question.total = x.total;
  question.unreached = x.unreached;
  question.gaps = x.gaps;
  question.parts = x.instance_id != 0 ? 1 : chunks_of(x.total);
  question.asked = x.values.empty() ? 0 : question.parts;
}

void ask_on(const step_memory& mem, std::int64_t number, step_question& question, outcome& out) {
  for (; question.asked < question.parts && question.asked - question.told < asked_parts_max;
       ++question.asked) {
    auto what = message_of(mem, number, question);
    what.chunk = question.asked;
    what.first = question.asked * chunk_size + 1;
    what.last = std::min(question.total, (question.asked + 1) * chunk_size);
    auto to = question.instance_id != 0
                ? instance_entity(question.workflow_id, question.instance_id, question.run_id)
                : loop_part_entity(question.workflow_id, question.asked, question.run_id);
    send(out, std::move(to), std::move(what));
  }
}

} // namespace tutti::engine
