#include "runtime/engine/entities/step/gates/params.hpp"

#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/entities/step/loops/template_call.hpp"
#include "runtime/engine/entities/step/questions.hpp"
#include "runtime/engine/entities/step/scope.hpp"
#include "runtime/engine/entities/step/step_attempt.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/job/hook_escaping.hpp"
#include "runtime/engine/rules/job/hook_placeholders.hpp"
#include "runtime/engine/rules/job/inserted_values.hpp"
#include "runtime/engine/rules/job/request_escaping.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/model/step_types/connections.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/json_size.hpp"

#include <fmt/format.h>

#include <set>

namespace tutti::engine {

using model::step_status;

// The parameters of an attempt, and what their expressions ask of others.

namespace {

/// Whether the operator has set params of such steps.
bool changes_steps(const params::operator_defaults* x, model::step_type type) {
  const auto changed = params::overrides_of(x, type);
  return x && (!x->step.empty() || (changed.by_type && !changed.by_type->empty()));
}

/// Escapes the values in requests and messages, and rejects those that could run as code.
result<model::param_map> with_values_as_data(model::param_map evaluated, const step_scope& in) {
  TUTTI_TRY(check_pasted_code(evaluated, in));
  auto escaped = escape_request(std::move(evaluated), in);
  if (escaped && in.definition->runs_on)
    return escape_chat_message(*std::move(escaped), in);
  return escaped;
}

} // namespace

bool params_gate::enter() {
  report_inputs(mem_, ctx_, out_);
  attempt_.move(step_status::evaluating_params);
  return evaluate();
}

/// EVALUATING_PARAMS to WAITING_FOR_PERMITS; false if the step failed, or waits for values.
bool params_gate::evaluate() {
  auto& definition = mem_.definition();
  auto& questions = mem_.state.questions;
  auto in = attempt_.scope();
  const auto has_template = definition.sub_type && definition.type != model::step_type::worker;
  if (const auto ok = report_ignored_template_settings(attempt_,
                                                       ignored_template_settings(in));
      !ok) {
    attempt_.internal_failure(ok.error());
    return false;
  }
  if ((definition.params && !definition.params->empty()) || has_template || in.run_params
      || definition.job_template || in.restart_params
      || changes_steps(in.default_params, definition.type)) {
    step_functions host{mem_, ctx_, true};
    in.host = &host;
    auto params = evaluate_step_params(in);
    const auto hook = params || host.question() ? std::nullopt : replace_missing_references(in);
    if (hook) {
      in.definition = &hook->definition;
      params = evaluate_step_params(in);
    }
    if (host.broken()) {
      attempt_.discard(*host.broken());
      return false;
    }
    if (host.question()) {
      ask_place(mem_, static_cast<std::int64_t>(questions.size()), *host.question(), out_);
      questions.push_back(std::move(*host.question()));
      attempt_.wait_for(wait_kind::values);
      return false;
    }
    if (params)
      if (auto ok = complete_loop_params(*params, in); !ok)
        params = ok.error();
    if (params)
      if (auto ok = model::step_types::check_attempt_connections(
            definition, *params, {in.run_params, in.restart_params});
          !ok)
        params = ok.error();
    if (params)
      params = with_values_as_data(std::move(*params), in);
    if (!params) {
      attempt_.internal_failure(params.error());
      return false;
    }
    if (hook)
      attempt_.note(model::log_level::warn, fmt::format("The message has [no value] in place of: {:.300}",
                                               fmt::to_string(fmt::join(hook->missing, ", "))));
    attempt_.set_evaluated_params(std::move(*params));
  }
  if (has_template)
    mem_.state.template_tags = template_tags(attempt_.scope());
  note_gaps();
  leave();
  attempt_.move(step_status::waiting_for_permits);
  return true;
}

void params_gate::note_gaps() {
  std::set<std::string> loops;
  for (const auto& question : mem_.state.questions)
    loops.insert(question.args[0]);
  for (const auto& id : loops)
    if (const auto gaps = gaps_of(mem_, id); !gaps.empty())
      attempt_.note(model::log_level::warn,
           "params.getFromForeach omits the iterations of [" + id + "] that failed or never ran: "
             + intervals_text(gaps) + ". Request 'loop_index' to get the positions of the others.");
}

void params_gate::leave() {
  for (auto& x : mem_.answers)
    attempt_.erase_row(rows::answer(mem_.id, x.first.first, x.first.second));
  mem_.answers.clear();
  mem_.state.questions.clear();
}

namespace {

/// A range is stored in a few bytes, but its text has at least two characters for each number.
std::int64_t text_size_of(const model::value& value) {
  std::int64_t size = 0;
  if (const auto* entries = value.as<model::value_map>()) {
    for (const auto& [name, entry] : *entries)
      size += text_size_of(entry);
  } else if (const auto* numbers = value.as<model::int_seq>()) {
    size = 2 * static_cast<std::int64_t>(std::min<std::uint64_t>(numbers->size(), INT32_MAX));
  }
  return std::max(size, static_cast<std::int64_t>(params::json_size(value)));
}

std::int64_t size_of(const std::vector<model::param>& values) {
  std::int64_t n = 0;
  for (auto& x : values)
    if (x.evaluated_result && x.type != model::param_type::integer
        && x.type != model::param_type::decimal && x.type != model::param_type::boolean)
      n += text_size_of(*x.evaluated_result);
  return n;
}

} // namespace

bool params_gate::on(const values_told& x) {
  auto& questions = mem_.state.questions;
  auto number = static_cast<std::size_t>(x.question);
  if (attempt_.over() || x.step_uuid != mem_.state.step_uuid || number >= questions.size())
    return false;
  auto& question = questions[number];
  if (x.chunk < 0) {
    if (question.located)
      return false;
    take_place(question, x);
    // More than params may have is refused without being fetched.
    if (question.total > ctx_.options->params_max_chars)
      question.parts = 0;
  }
  if (x.chunk >= 0 || !x.values.empty()) {
    const auto part = std::max<std::int64_t>(x.chunk, 0);
    if (!mem_.answers.emplace(std::pair{x.question, part}, x.values).second)
      return false;
    attempt_.write_row(rows::answer(mem_.id, x.question, part), model::encode(x.values));
    ++question.told;
    question.size += size_of(x.values);
  }
  attempt_.mark_changed();
  if (question.size > ctx_.options->params_max_chars) {
    attempt_.internal_failure({ec::bad_request, "params." + question.function + " returns more than "
                                         + std::to_string(ctx_.options->params_max_chars)
                                         + " characters (option params-max-chars)"});
    return false;
  }
  if (question.told >= question.parts)
    return evaluate();
  ask_on(mem_, x.question, question, out_);
  return false;
}

} // namespace tutti::engine
