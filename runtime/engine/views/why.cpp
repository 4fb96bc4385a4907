#include "runtime/engine/loop/foreach.hpp"
#include "runtime/engine/run/restart_path.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/model/json.hpp"

#include <algorithm>

/// Why a run, or a step of it, is where it is: in words, from its rows.
namespace tutti::engine::views {

using model::step_status;

namespace {

/// What a look into a loop may cost: each iteration is a few reads.
constexpr std::int64_t iterations_looked_at_max = 100;
/// Runs below that one answer reads in search of causes, over all steps and levels.
constexpr std::int64_t runs_below_max = 2000;
/// Rows that are counted from each end of a queue, and what that costs in runs below.
constexpr std::int64_t places_counted_max = 10'000;
constexpr std::int64_t queue_cost = 100;

struct reason {
  std::string_view subject = "step";
  std::string step_id;
  std::string_view waits_for = "nothing";
  std::string message;
  std::int64_t since = 0;
  std::int64_t until = 0;
  /// It does more than work or sleep, so the steps above it repeat this reason.
  bool held_up = false;
};

json::object reason_json(const reason& x) {
  json::object out{{"subject", text(x.subject)}};
  if (!x.step_id.empty())
    out["step_id"] = text(x.step_id);
  out["waits_for"] = text(x.waits_for);
  out["message"] = text(x.message);
  put_time(out, "since", x.since);
  put_time(out, "until", x.until);
  return out;
}

std::string number(std::int64_t n, std::string_view one, std::string_view many) {
  return std::to_string(n) + " " + std::string{n == 1 ? one : many};
}

std::string with_detail(std::string sentence, const std::string& detail) {
  return detail.empty() ? sentence : sentence + ": " + detail;
}

// -- queue ----------------------------------------------------------------------------------------

/// The place of a run from one end of its workflow's queue, from 1; 0 = too far from there.
result<std::int64_t> place_in_queue(const shard_reader& from, const run_name& name,
                                    bool from_back) {
  auto own = rows::queued(name.workflow_id, name.instance_id, name.run_id);
  auto [begin, end] = rows::range_of_prefix(rows::workflow_prefix('Q', name.workflow_id));
  std::int64_t place = 1;
  auto count = [&](std::string_view, std::string_view) { return ++place <= places_counted_max; };
  auto& reader = from.of(workflow_entity(name.workflow_id));
  auto ok = from_back ? reader.scan(own + '\0', end, count) : reader.scan(begin, own, count);
  if (!ok)
    return ok.error();
  return place <= places_counted_max ? place : 0;
}

result<std::string> place_text(const shard_reader& from, const run_name& name,
                               std::int64_t queued) {
  for (const auto from_back : {false, true}) {
    auto place = place_in_queue(from, name, from_back);
    if (!place)
      return place.error();
    if (*place != 0)
      return "place " + std::to_string(from_back ? queued + 1 - *place : *place);
  }
  return "a place behind the first " + std::to_string(places_counted_max);
}

std::string queue_text(const workflow_state& state, const std::string& place) {
  if (state.paused)
    return "the workflow is paused; 'tutti resume " + state.workflow_id
           + "' lets its runs begin, and this one has " + place + " of "
           + std::to_string(state.queued_count) + " in the queue";
  auto strategy = state.snapshot.properties.run_strategy.value_or(model::run_strategy{});
  auto limit = strategy.rule == model::run_rule::parallel ? strategy.workflow_concurrency : 1;
  auto out = "run strategy " + std::string{to_string(strategy.rule)} + " lets "
             + number(limit, "run", "runs") + " go on at a time; "
             + number(state.active_count, "run is", "runs are") + " running, and this one has "
             + place + " of " + std::to_string(state.queued_count) + " in the queue";
  if (strategy.rule == model::run_rule::strict_sequential && state.blocking_failures > 0)
    out += "; nothing may begin before "
           + number(state.blocking_failures, "failed run is", "failed runs are")
           + " restarted or unblocked";
  return out;
}

result<reason> queue_reason(const shard_reader& from, const run_view& view) {
  reason out{"run", {}, "queue", {}, view.run->spec.create_time, 0};
  auto& name = view.name;
  auto queued = from.of(workflow_entity(name.workflow_id))
                  .get(rows::queued(name.workflow_id, name.instance_id, name.run_id));
  if (!queued)
    return queued.error();
  if (!*queued) {
    out.message = "its turn has come, and it is about to begin";
    return out;
  }
  auto state = read_workflow(from, view.name.workflow_id);
  if (!state)
    return state.error();
  auto place = place_text(from, name, *state ? (*state)->queued_count : 0);
  if (!place)
    return place.error();
  out.held_up = true;
  out.message = queue_text(state->value_or(workflow_state{}), *place);
  return out;
}

// -- steps ----------------------------------------------------------------------------------------

/// For each step, the one that keeps it from running in this run, or `npos`: a step above it, or
/// itself, that has failed for good or that a restart leaves alone.
std::vector<std::size_t> blockers_of(const run_view& view,
                                     const std::vector<step_state>& attempts) {
  std::vector<std::size_t> out(attempts.size(), compiled_workflow::npos);
  std::vector<std::size_t> open;
  const auto dormant = dormant_roots(*view.run, view.in_dag);
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    const auto x = attempts[i].state.status;
    const auto failed = model::is_terminal(x) && !model::is_complete(x) && !model::is_retryable(x);
    if (view.in_dag[i] && (attempts[i].attempt == 0 ? dormant[i] : failed)) {
      out[i] = i;
      open.push_back(i);
    }
  }
  for (std::size_t i = 0; i < open.size(); ++i)
    for (auto child : view.run->workflow->dag.children[open[i]])
      if (view.in_dag[child] && out[child] == compiled_workflow::npos) {
        out[child] = out[open[i]];
        open.push_back(child);
      }
  return out;
}

/// What holds up a run below a step; empty if it just works. `reads_left` bounds the search.
std::string cause_in(const shard_reader& from, const run_name& name, std::int64_t& reads_left);

class step_reasons {
public:
  step_reasons(const shard_reader& from, const run_view& view,
               const std::vector<step_state>& attempts, std::int64_t& reads_left)
    : from_(from),
      view_(view),
      attempts_(attempts),
      blockers_(blockers_of(view, attempts)),
      reads_left_(reads_left) {}

  reason of(std::size_t at) const {
    auto& attempt = attempts_[at];
    reason out;
    out.step_id = view_.steps()[at].id;
    if (!view_.in_dag[at])
      outside(out);
    else if (attempt.attempt == 0 && will_not_run(at))
      blocked(out, at);
    else if (attempt.attempt == 0)
      not_created(out, at);
    else if (model::is_retryable(attempt.state.status))
      in_back_off(out, attempt);
    else if (model::is_terminal(attempt.state.status))
      ended(out, attempt);
    else if (attempt.ending)
      ending(out, attempt);
    else
      active(out, at);
    if (out.waits_for == "iterations" || out.waits_for == "subworkflow")
      add_cause_below(out, attempt);
    else
      out.held_up = is_held_up(out, attempt);
    return out;
  }

private:
  static bool is_held_up(const reason& x, const step_state& attempt) {
    if (x.waits_for == "process")
      return attempt.wake_due != 0 || attempt.state.status == step_status::starting;
    return attempt.attempt != 0 && x.waits_for != "nothing" && x.waits_for != "timer";
  }

  void add_cause_below(reason& out, const step_state& attempt) const {
    if (const auto below = run_below(attempt))
      add_cause(out, *below, "");
  }

  void add_cause(reason& out, const run_name& below, const std::string& label) const {
    const auto cause = cause_in(from_, below, reads_left_);
    if (cause.empty())
      return;
    out.message += "; " + label + cause;
    out.held_up = true;
  }

  bool will_not_run(std::size_t at) const {
    return view_.state.launched && !is_terminal(view_.state.status)
           && (view_.state.ending || blockers_[at] != compiled_workflow::npos);
  }

  void blocked(reason& out, std::size_t at) const {
    out.message = "it will not run: ";
    const auto by = blockers_[at];
    if (by == compiled_workflow::npos) {
      out.message += "the run is being ended";
      return;
    }
    auto& step = view_.steps()[by];
    if (attempts_[by].attempt == 0) {
      out.message += "this run restarts another step, and [" + step.id
                     + "] needs a restart of its own";
      return;
    }
    const auto usual = model::failure_mode::fail_after_running;
    const auto in_place = !view_.state.ending && step.failure_mode.value_or(usual) == usual;
    out.message += "[" + step.id + "] is " + std::string{to_string(attempts_[by].state.status)}
                   + "; restart " + (in_place ? "that step while the run goes on, or " : "")
                   + "the run when it has ended";
  }

  void outside(reason& out) const {
    auto& all = view_.run->spec.carried;
    auto old = std::find_if(all.begin(), all.end(),
                            [&](auto& x) { return x.step_id == out.step_id; });
    out.message = "this run does not run it";
    if (old == all.end() || old->status == step_status::not_created)
      return;
    out.message += ": it ended as " + std::string{to_string(old->status)} + " in run "
                   + std::to_string(old->run_id);
    out.since = old->end_time;
  }

  void not_created(reason& out, std::size_t at) const {
    auto over = is_terminal(view_.state.status);
    std::string names;
    for (auto parent : view_.run->workflow->dag.parents[at]) {
      auto& x = attempts_[parent];
      if (!view_.in_dag[parent] || (x.attempt != 0 && model::is_complete(x.state.status)))
        continue;
      auto status = x.attempt == 0 ? step_status::not_created : x.state.status;
      names += (names.empty() ? "[" : ", [") + view_.steps()[parent].id + "] is "
               + std::string{to_string(status)};
    }
    if (!over)
      out.waits_for = view_.state.launched ? "predecessors" : "queue";
    if (!names.empty())
      out.message = over ? "it never started: " + names : "not complete yet: " + names;
    else if (over)
      out.message = "it never started, as the run ended before";
    else
      out.message = view_.state.launched ? "all predecessors are complete; it is about to start"
                                         : "the run has not begun";
  }

  static void in_back_off(reason& out, const step_state& attempt) {
    out.waits_for = "retry";
    out.message = with_detail("attempt " + std::to_string(attempt.attempt) + " ended as "
                                + std::string{to_string(attempt.state.status)},
                              failure_message(attempt.timeline));
    out.message += "; " + number(tries_left(attempt), "try is", "tries are") + " left";
    out.since = attempt.state.end_time.value_or(0);
    out.until = attempt.wake_due;
  }

  static std::int64_t tries_left(const step_state& attempt) {
    auto& x = attempt.retry;
    switch (attempt.state.status) {
      case step_status::user_failed:
        return x.error_retry_limit - x.error_retries;
      case step_status::platform_failed:
        return x.platform_retry_limit - x.platform_retries;
      default:
        return x.timeout_retry_limit - x.timeout_retries;
    }
  }

  void ended(reason& out, const step_state& attempt) const {
    out.message = with_detail("it ended as " + std::string{to_string(attempt.state.status)},
                              attempt.state.status == step_status::succeeded
                                ? std::string{}
                                : failure_message(attempt));
    if (attempt.loop && !attempt.loop->failed.empty())
      out.message += failures_text(*attempt.loop);
    else if (attempt.state.status != step_status::succeeded)
      if (auto below = failure_below(from_, attempt); !below.empty())
        out.message += "; " + below;
    out.since = attempt.state.end_time.value_or(0);
  }

  static void ending(reason& out, const step_state& attempt) {
    out.waits_for = "ending";
    out.message = std::string{to_string(attempt.ending->kind)} + " by [" + attempt.ending->caller
                  + "]: ";
    if (attempt.loop)
      out.message += number(running_count(*attempt.loop), "iteration has", "iterations have")
                     + " not ended yet";
    else if (auto below = wait_below(attempt))
      out.message += below->message;
    else if (attempt.pod)
      out.message += attempt.pod->message.empty() ? "its pod is being deleted"
                                                  : "its pod waits: " + attempt.pod->message;
    else
      out.message += "the process has not ended yet";
    if (!attempt.timeline.empty())
      out.since = attempt.timeline.back().timestamp;
  }

  void active(reason& out, std::size_t at) const {
    auto& attempt = attempts_[at];
    auto& state = attempt.state;
    out.since = state.execute_time.value_or(state.start_time.value_or(0));
    if (attempt.at_breakpoint) {
      out.waits_for = "breakpoint";
      out.message = breakpoint_text(from_, view_, out.step_id);
      out.since = state.pause_time.value_or(0);
    } else if (state.status == step_status::waiting_for_signals) {
      out.waits_for = "signal";
      out.message = signals_text(attempt);
      out.since = state.wait_signal_time.value_or(0);
    } else if (state.status == step_status::waiting_for_permits) {
      auto& run = view_.name;
      out.waits_for = "permit";
      out.message
        = permits_text(from_,
                       step_entity(run.workflow_id, run.instance_id, run.run_id, out.step_id),
                       attempt.attempt);
      out.since = state.wait_permit_time.value_or(0);
    } else if (state.status == step_status::finishing && attempt.outputs) {
      out.waits_for = "signal";
      out.message = "its work is done; the signals that it announces have not answered yet";
      out.since = state.finish_time.value_or(0);
    } else if (auto below = wait_below(attempt)) {
      out.waits_for = below->waits_for;
      out.message = below->message;
    } else if (attempt.loop) {
      out.waits_for = "iterations";
      out.message = loop_text(*attempt.loop);
      add_waits(out, *attempt.loop);
    } else if (attempt.pod) {
      out.waits_for = "pod";
      out.message = pod_text(*attempt.pod);
      out.until = attempt.timeout_due;
    } else if (attempt.http) {
      out.waits_for = "http";
      out.message = calls_text(attempt);
      out.until = attempt.external ? attempt.timeout_due : attempt.wake_due;
    } else if (view_.steps()[at].type == model::step_type::sleep) {
      out.waits_for = "timer";
      out.message = "it sleeps";
      out.until = attempt.wake_due;
    } else if (attempt.wake_due != 0) {
      out.waits_for = "process";
      out.message = "the executor has no room; it is asked again";
      out.until = attempt.wake_due;
    } else {
      out.waits_for = "process";
      out.message = state.status == step_status::starting
                      ? "its process has not begun yet: it waits for a process slot or for memory"
                      : "its process runs";
      out.until = attempt.timeout_due;
      if (out.until != 0)
        out.message += "; the step times out at the time told";
      else if (state.status == step_status::starting)
        out.message += "; the timeout of the step counts from its begin";
    }
  }

  /// Each signal that has not come, and how to announce one that will do.
  static std::string signals_text(const step_state& attempt) {
    constexpr std::size_t shown_max = 5;
    std::string out;
    std::size_t count = 0;
    for (auto& x : *attempt.dependencies->dependencies)
      if (x.status == model::signal_match_status::pending && ++count <= shown_max)
        out += (out.empty() ? "it waits for signal [" : "; and for signal [") + x.name + "]"
               + conditions_text(x) + "; 'tutti signal " + command_text(x) + "' announces one";
    if (count > shown_max)
      out += "; and for " + std::to_string(count - shown_max) + " more";
    return out;
  }

  static std::string conditions_text(const model::signal_dependency& x) {
    std::string out;
    if (x.match_params)
      for (auto& [name, wanted] : *x.match_params)
        out += (out.empty() ? " with " : " and ") + name + " " + std::string{to_string(*wanted.op)}
               + " " + model::json_text(*wanted.value);
    return out;
  }

  /// Words for a shell.
  static std::string command_text(const model::signal_dependency& x) {
    auto word = [](const std::string& text) {
      auto plain = text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                          "0123456789_-./=")
                   == std::string::npos;
      if (text.find_first_of("$`\"\\!") == std::string::npos)
        return plain ? text : "\"" + text + "\"";
      // A shell would expand these inside double quotes.
      std::string quoted = "'";
      for (const char c : text)
        quoted += c == '\'' ? std::string{"'\\''"} : std::string(1, c);
      return quoted + "'";
    };
    auto out = word(x.name);
    if (x.match_params)
      for (auto& [name, wanted] : *x.match_params)
        out += " -p " + word(name + "=" + fitting_text(wanted));
    return out;
  }

  /// A value that fulfils a condition.
  static std::string fitting_text(const model::signal_match_param& wanted) {
    if (auto* text = std::get_if<std::string>(&wanted.value->v))
      return wanted.op == model::signal_operator::greater ? *text + "0" : *text;
    auto number = std::get<std::int64_t>(wanted.value->v);
    auto off = wanted.op == model::signal_operator::greater ? 1
               : wanted.op == model::signal_operator::less  ? -1
                                                            : 0;
    return std::to_string(number + off);
  }

  static std::string loop_text(const foreach_state& loop) {
    auto running = running_count(loop);
    auto out = number(running, "iteration runs", "iterations run") + ", "
               + std::to_string(loop.total - loop.next) + " of " + std::to_string(loop.total)
               + " are left to begin; at most " + std::to_string(loop.limit) + " run at a time"
               + (loop.strict ? " in strict order" : "");
    if (!loop.failed.empty())
      out += "; " + std::to_string(loop.failed.count()) + " failed, so no more begin";
    return out;
  }

  /// What the oldest running iterations wait for, with one example of each kind.
  void add_waits(reason& out, const foreach_state& loop) const {
    // Half of what is left, so that the levels below get a share.
    auto waits = waits_of(from_, loop,
                          std::clamp<std::int64_t>(reads_left_ / 2, 1, iterations_looked_at_max));
    reads_left_ -= waits.looked_at;
    auto part = waits.looked_at < running_count(loop)
                  ? " of the first " + std::to_string(waits.looked_at) + " that run"
                  : std::string{};
    auto say = [&](std::int64_t n, const std::string& what) {
      out.message += "; " + number(n, "iteration", "iterations") + part
                     + (n == 1 ? " waits " : " wait ") + what;
      out.held_up = true;
    };
    auto add_example = [&](std::int64_t i) {
      add_cause(out, run_of_iteration(loop, i), "iteration " + std::to_string(i) + ", ");
    };
    if (waits.waiting > 0) {
      say(waits.waiting, "for a retry, the next one at the time told; " + waits.example);
      out.until = waits.next;
    }
    for (const auto& [held_as, numbers] : waits.held) {
      say(std::ssize(numbers), held_as == step_status::paused                ? "at a breakpoint"
                               : held_as == step_status::waiting_for_signals ? "for a signal"
                                                                             : "for a tag");
      add_example(numbers.front());
    }
    if (!out.held_up && !waits.others.empty())
      add_example(waits.others.front());
  }

  /// `: 11-13, 20 of 30; iteration 11, step [a] is FATALLY_FAILED: …`
  std::string failures_text(const foreach_state& loop) const {
    constexpr std::size_t shown_max = 5;
    std::string out;
    std::size_t shown = 0;
    for (auto& [first, last] : loop.failed.intervals()) {
      if (shown++ == shown_max) {
        out += ", ...";
        break;
      }
      out += (out.empty() ? ": " : ", ") + std::to_string(first)
             + (first == last ? "" : "-" + std::to_string(last));
    }
    out += " of " + std::to_string(loop.total);
    auto example = first_failure(from_, loop);
    return example.empty() ? out : out + "; " + example;
  }

  const shard_reader& from_;
  const run_view& view_;
  const std::vector<step_state>& attempts_;
  std::vector<std::size_t> blockers_;
  std::int64_t& reads_left_;
};

std::string cause_in(const shard_reader& from, const run_name& name, std::int64_t& reads_left) {
  if (--reads_left < 0)
    return {};
  auto view = read_run(from, name);
  if (!view || is_terminal(view->state.status))
    return {};
  if (!view->state.launched) {
    reads_left -= queue_cost;
    auto queue = queue_reason(from, *view);
    return queue && queue->held_up ? "it has not begun: " + queue->message : std::string{};
  }
  auto attempts = latest_attempts(from, *view);
  if (!attempts)
    return {};
  const step_reasons steps{from, *view, *attempts, reads_left};
  for (std::size_t i = 0; i < attempts->size(); ++i) {
    const auto x = (*attempts)[i].state.status;
    if ((*attempts)[i].attempt == 0 || (model::is_terminal(x) && !model::is_retryable(x)))
      continue;
    if (auto one = steps.of(i); one.held_up)
      return "step [" + one.step_id + "]: " + one.message;
  }
  return {};
}

// -- runs -----------------------------------------------------------------------------------------

/// `[a] is FATALLY_FAILED, [b] is TIMED_OUT`: the steps that the run failed by.
std::string failed_steps_text(const run_view& view, const std::vector<step_state>& attempts) {
  constexpr std::size_t shown_max = 5;
  std::string out;
  std::size_t count = 0;
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    auto status = attempts[i].state.status;
    if (!view.in_dag[i] || attempts[i].attempt == 0 || !model::is_terminal(status)
        || model::is_complete(status))
      continue;
    if (++count > shown_max)
      continue;
    out += (out.empty() ? "[" : ", [") + view.steps()[i].id + "] is "
           + std::string{to_string(status)};
  }
  if (count > shown_max)
    out += " and " + std::to_string(count - shown_max) + " more";
  return out;
}

/// The note of an action or a timeout; empty where the run ended by itself.
std::string ended_from_outside(const std::vector<model::timeline_event>& timeline) {
  for (auto i = timeline.rbegin(); i != timeline.rend(); ++i)
    if (i->type == model::timeline_type::log && i->level != model::log_level::info)
      return i->message;
  return {};
}

reason ended_run(const run_view& view, const std::vector<step_state>& attempts) {
  reason out{"run", {}, "nothing", {}, view.state.end_time, 0};
  out.message = "it ended as " + std::string{to_string(view.state.status)};
  if (view.state.own_status)
    out.message += " over all runs; this run alone "
                   + std::string{to_string(*view.state.own_status)};
  if (view.state.status == model::run_status::succeeded)
    return out;
  // What ended it from outside, if anything, says more than the steps that it ended.
  auto steps = failed_steps_text(view, attempts);
  auto outside = view.state.ended_by.empty() ? ended_from_outside(view.state.timeline)
                                             : view.state.ended_by;
  out.message = with_detail(std::move(out.message), outside.empty() ? steps : outside);
  return out;
}

reason ending_run(const run_view& view) {
  auto& how = *view.state.ending;
  reason out{"run", {}, "ending", {}, 0, 0};
  out.message = std::string{to_string(how.kind)} + " by [" + how.caller
                + "]: its steps have not ended yet";
  if (!view.state.timeline.empty())
    out.since = view.state.timeline.back().timestamp;
  return out;
}

/// Steps that say something about where the run is.
bool is_telling(const run_view& view, std::size_t at, const step_state& attempt) {
  if (!view.in_dag[at])
    return false;
  auto succeeded = view.state.status == model::run_status::succeeded;
  if (attempt.attempt == 0)
    return view.state.launched && !succeeded;
  return !model::is_complete(attempt.state.status);
}

result<std::vector<reason>> run_reasons(const shard_reader& from, const run_view& view,
                                        const std::vector<step_state>& attempts) {
  std::vector<reason> out;
  if (is_terminal(view.state.status))
    out.push_back(ended_run(view, attempts));
  else if (!view.state.launched) {
    auto queue = queue_reason(from, view);
    if (!queue)
      return queue.error();
    out.push_back(std::move(*queue));
  } else if (view.state.ending)
    out.push_back(ending_run(view));
  auto reads_left = runs_below_max;
  step_reasons steps{from, view, attempts, reads_left};
  for (std::size_t i = 0; i < attempts.size(); ++i)
    if (is_telling(view, i, attempts[i]))
      out.push_back(steps.of(i));
  return out;
}

result<std::vector<reason>> reasons_of(const shard_reader& from, const run_view& view,
                                       const std::string& step_id) {
  auto attempts = latest_attempts(from, view);
  if (!attempts)
    return attempts.error();
  if (step_id.empty())
    return run_reasons(from, view, *attempts);
  auto at = view.run->workflow->position(step_id);
  if (at == compiled_workflow::npos)
    return error{ec::not_found, "step [" + step_id
                                  + "] is not in the definition of workflow "
                                    "instance ["
                                  + view.name.workflow_id + "]["
                                  + std::to_string(view.name.instance_id) + "]["
                                  + std::to_string(view.name.run_id) + "]"};
  auto reads_left = runs_below_max;
  return std::vector<reason>{step_reasons{from, view, *attempts, reads_left}.of(at)};
}

} // namespace

json_result why(const shard_reader& from, const run_name& name, const std::string& step_id) {
  auto view = read_run(from, name);
  if (!view)
    return view.error();
  auto reasons = reasons_of(from, *view, step_id);
  if (!reasons)
    return reasons.error();
  json::array list;
  for (auto& x : *reasons)
    list.push_back(reason_json(x));
  return json::value(json::object{{"workflow_id", text(view->name.workflow_id)},
                                  {"workflow_instance_id", view->name.instance_id},
                                  {"workflow_run_id", view->name.run_id},
                                  {"status", text(to_string(view->state.status))},
                                  {"reasons", std::move(list)}});
}

} // namespace tutti::engine::views
