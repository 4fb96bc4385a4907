#include "runtime/engine/step/entity.hpp"

#include "runtime/base/overload.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/run/build.hpp"
#include "runtime/engine/run/earlier_runs.hpp"
#include "runtime/engine/run/restart_path.hpp"
#include "runtime/engine/run/state.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/params/defaults.hpp"

#include <cassert>

namespace tutti::engine {

using model::step_status;

bool step_state::operator==(const step_state&) const = default;

leaf_counts leaves_of(const step_state& attempt) {
  if (attempt.loop && attempt.loop->next > 0)
    return attempt.loop->leaves;
  if (attempt.repeat && attempt.repeat->last > 0)
    return attempt.repeat->leaves;
  if (attempt.child && attempt.child->leaves.total() > 0)
    return attempt.child->leaves;
  leaf_counts itself;
  itself.add(attempt.state.status, 1);
  return itself;
}

const model::step& step_memory::definition() const {
  auto at = run->workflow->position(id.step_id);
  assert(at != compiled_workflow::npos);
  return run->workflow->workflow.steps[at];
}

bool is_added_param(std::string_view name) {
  return name == params::satisfied_param || params::find_default(params::step_defaults(), name);
}

namespace {

/// A parameter of a completed step, until the next call. What came after the last rows were applied
/// is in `known`.
const model::param* find_upstream(const step_params* known, const row_reader& reader,
                                  const entity_id& id, std::string_view name,
                                  std::optional<error>& failure) {
  thread_local std::optional<model::param> made;
  if (known)
    for (auto& x : *known)
      if (x.step_id == id.step_id) {
        if (auto* found = x.params ? x.params->find(name) : nullptr)
          return found;
        made = added_param(id, x.attempt, x.step_uuid, x.status, name);
        if (made || x.params)
          return made ? &*made : nullptr;
      }
  // Not carried along: the step is on disk (see foreach and restart).
  auto read = load_step_param(id, name, reader);
  if (!read) {
    failure = read.error();
    return nullptr;
  }
  made = std::move(*read);
  return made ? &*made : nullptr;
}

} // namespace

outcome step_judge::handle(const message& what) {
  std::visit(overload{
               [&](const start_step& x) { on_start(x); },
               [&](const terminate_step& x) { on_terminate(x.how); },
               [&](const act_on_step& x) { on_act(x); },
               [&](const hold_attempt& x) { on_hold(x); },
               [&](const restart_iteration& x) { on_restart_iteration(x); },
               [&](const timer_fired& x) { on_timer(x); },
               [&](const job_update& x) { on_job(x); },
               [&](const pod_update& x) { on_pod(x); },
               [&](const output_data_told& x) { on_output_data(x); },
               [&](const http_answered& x) { on_answer(x); },
               [&](const iterations_ended& x) { on_iterations(x); },
               [&](const child_news& x) { on_child(x); },
               [&](const ask_values& x) { on_ask(x); },
               [&](const values_told& x) { on_values(x); },
               [&](const resume_entity&) { on_resume(); },
               [&](const signal_came& x) { on_signal(x); },
               [&](const signal_announced& x) { on_announced(x); },
               [&](const bypass_signals& x) { on_bypass(x); },
               [&](const permits_given& x) { on_permits(x); },
               // Nothing else is meant for a step.
               [&](const auto&) {},
             },
             what);
  return std::move(out_);
}

void step_judge::move(step_status to) {
  assert(is_legal_step(mem_.state.state.status, to));
  stamp(mem_.state.state, to, around_.now);
  changed_ = true;
}

void step_judge::note(model::log_level level, std::string text) {
  model::append_timeline(mem_.state.timeline,
                         model::log_event(around_.now, level, std::move(text)));
  changed_ = true;
}

void step_judge::detail(const error& why, std::string headline) {
  model::append_timeline(mem_.state.timeline, failure_event(why, std::move(headline), around_.now));
  changed_ = true;
}

step_scope step_judge::scope() const {
  auto upstream = mem_.upstream;
  auto reader = around_.rows;
  auto run = run_of(mem_.id);
  auto context = mem_.run;
  return {mem_.run.get(),
          &mem_.definition(),
          [this, upstream, reader, run, context](std::string_view step, std::string_view name) {
            // A step that a restarted run does not repeat lies in the run that did it.
            auto from = run;
            for (auto& x : context->spec.carried)
              if (x.step_id == step && x.run_id != 0 && model::is_complete(x.status)
                  && !is_in_dag(*context, step))
                from.run_id = x.run_id;
            return find_upstream(upstream.get(), *reader,
                                 step_entity(from.workflow_id, from.instance_id, from.run_id,
                                             std::string{step}),
                                 name, failed_lookup_);
          },
          mem_.state.attempt,
          &mem_.state.step_uuid,
          around_.now,
          around_.options->params_max_chars,
          around_.language,
          around_.rows,
          nullptr,
          mem_.state.again && !mem_.state.again->run_params.empty() ? &mem_.state.again->run_params
                                                                    : nullptr,
          step_restart_params(*mem_.run, mem_.state.again, mem_.id.step_id),
          mem_.state.step_instance_id,
          mem_.state.retry.error_retries,
          around_.options->default_params.get()};
}

result<outcome> decide(step_memory& mem, const message& what, const surroundings& around) {
  auto external_before = mem.state.external;
  auto attempt_before = mem.state.attempt;
  step_judge j{mem, around};
  auto out = j.handle(what);
  if (j.broken())
    return *j.broken();
  if (!j.changed())
    return out;
  out.rows.push_back({rows::step(mem.id, mem.state.attempt), model::encode(mem.state)});
  if (j.params_changed() && mem.params)
    out.rows.push_back({rows::step_params(mem.id, mem.state.attempt), model::encode(*mem.params)});
  if (mem.state.external != external_before || attempt_before != mem.state.attempt) {
    if (mem.state.external)
      out.rows.push_back({rows::external(mem.id), model::encode(mem.id)});
    else if (external_before)
      out.rows.push_back({rows::external(mem.id), std::nullopt});
  }
  return out;
}

std::optional<model::param> added_param(const entity_id& step, std::int64_t attempt,
                                        const std::string& uuid, step_status status,
                                        std::string_view name) {
  if (!is_added_param(name) || attempt == 0 || !model::is_complete(status))
    return std::nullopt;
  params::instance_facts run;
  run.instance_id = step.instance_id;
  params::step_facts facts;
  facts.step_id = step.step_id;
  facts.step_uuid = uuid;
  facts.attempt = attempt;
  model::param out;
  if (name == params::satisfied_param) {
    out.type = model::param_type::boolean;
    out.evaluated_result = model::value{status != step_status::unsatisfied};
  } else {
    const auto* known = params::find_default(params::step_defaults(), name);
    out.type = known->type;
    out.evaluated_result = known->derive(run, &facts);
  }
  return out;
}

result<std::optional<model::param>> load_step_param(const entity_id& step, std::string_view name,
                                                    const row_reader& reader) {
  auto params = load_step_params(step, reader);
  if (!params)
    return params.error();
  if (auto* own = params->find(name))
    return std::optional{std::move(*own)};
  if (!is_added_param(name))
    return std::optional<model::param>{};
  auto state = load_latest_attempt(step, reader);
  if (!state)
    return state.error();
  return added_param(step, state->attempt, state->step_uuid, state->state.status, name);
}

result<model::param_map> load_step_params(const entity_id& step, const row_reader& reader) {
  result<model::param_map> read{model::param_map{}};
  auto [from, to] = rows::range_of_prefix(rows::attempt_params_prefix(step));
  auto ok = reader.scan_back(from, to, [&](std::string_view, std::string_view value) {
    read = model::decode<model::param_map>(value);
    return false;
  });
  if (!ok)
    return ok.error();
  return read;
}

namespace {

status load_answers(step_memory& mem, const row_reader& reader) {
  std::optional<error> broken;
  auto [from, to] = rows::range_of_prefix(rows::answers_prefix(mem.id));
  auto ok = reader.scan(from, to, [&](std::string_view key, std::string_view value) {
    auto part = model::decode<std::vector<model::param>>(value);
    if (!part)
      broken = error{ec::corrupt,
                     "answer for step " + to_string(mem.id) + ": " + part.error().message};
    else
      mem.answers[rows::answer_numbers(key)] = std::move(*part);
    return part.has_value();
  });
  if (!ok)
    return ok.error();
  return broken ? status{*broken} : status{unit{}};
}

} // namespace

result<step_memory> load_step(const entity_id& id, run_ptr run, const row_reader& reader) {
  step_memory mem;
  mem.id = id;
  if (!run) {
    auto read = load_run(run_of(id), reader);
    if (!read)
      return read.error();
    run = std::move(*read);
  }
  mem.run = std::move(run);
  if (mem.run && mem.run->workflow->position(id.step_id) == compiled_workflow::npos)
    return error{ec::corrupt, "step " + to_string(id) + " is not in the definition of its run"};
  auto state = load_latest_attempt(id, reader);
  if (!state)
    return state.error();
  mem.state = std::move(*state);
  if (!mem.state.questions.empty())
    if (auto answers = load_answers(mem, reader); !answers)
      return answers.error();
  if (mem.state.has_params) {
    auto row = reader.get(rows::step_params(id, mem.state.attempt));
    if (!row)
      return row.error();
    if (*row) {
      auto params = model::decode<model::param_map>(**row);
      if (!params)
        return params.error();
      mem.params = std::make_shared<const model::param_map>(std::move(*params));
    }
  }
  return mem;
}

std::optional<outcome> decide_without_step(const entity_id& id, const message& what) {
  // A keeper may have read a timer from the rows just before the end of its step called it off.
  if (std::holds_alternative<timer_fired>(what))
    return outcome{};
  if (std::holds_alternative<signal_came>(what) || std::holds_alternative<signal_announced>(what)
      || std::holds_alternative<pod_update>(what) || std::holds_alternative<output_data_told>(what)
      || std::holds_alternative<http_answered>(what))
    return outcome{};
  if (std::holds_alternative<child_news>(what) || std::holds_alternative<values_told>(what)
      || std::holds_alternative<iterations_ended>(what))
    return outcome{};
  if (auto* given = std::get_if<permits_given>(&what)) {
    outcome out;
    out.sends.push_back({permits_entity(), make_message(return_permits{{id, given->attempt}})});
    return out;
  }
  auto* news = std::get_if<job_update>(&what);
  if (!news)
    return std::nullopt;
  outcome out;
  if (news->phase != job_update::phase_type::started)
    out.effects.emplace_back(forget_job{news->step_uuid});
  return out;
}

} // namespace tutti::engine
