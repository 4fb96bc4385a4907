#include "runtime/views/summary/summary.hpp"

#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/engine/entities/signal/state.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/engine/state/signal_events.hpp"
#include "runtime/model/signals/run_end_names.hpp"
#include "runtime/views/summary/generated.hpp"
#include "runtime/views/values/attempts.hpp"
#include "runtime/views/why.hpp"

#include <algorithm>
#include <array>

namespace tutti::engine::views::summaries {

namespace {

constexpr std::int64_t listed_failures_max = 20;
constexpr std::size_t shown_values_max = 200;
constexpr std::size_t followed_runs_max = 10;

bool is_run(const tree::node& node) {
  return node.kind == tree::node_kind::run || node.kind == tree::node_kind::iteration;
}

/// The closest run around the last node that has rows. The first node always has them.
const run_view& closest_run(node_chain chain) {
  const auto has_view = [](const tree::node& node) { return node.view != nullptr; };
  return *std::find_if(chain.rbegin(), chain.rend(), has_view)->view;
}

/// An iteration or a call has the logical time of the run around it.
result<std::optional<logical_time>> read_logical_time(const shard_reader& from,
                                                      const run_view& run) {
  if (!run.run->loop)
    return logical_time_of(run.run->spec, run.run->workflow->workflow);
  const auto around = TUTTI_TRY(enclosing_runs(from, run.run->loop->spec.parent));
  return logical_time_of(around.back().run->spec, around.back().run->workflow->workflow);
}

void add_values(summary_response& out, shown_values values, const summary_request& request) {
  for (auto& value : values) {
    auto& list = value.is_output ? out.outputs : out.inputs;
    if ((request.shows_generated || !value.is_generated) && list.size() < shown_values_max)
      list.push_back(std::move(value));
  }
}

status add_failures(summary_response& out, const shard_reader& from, node_chain chain) {
  out.failures = TUTTI_TRY(list_failures(from, chain, listed_failures_max + 1));
  out.has_more_failures = std::ssize(out.failures) > listed_failures_max;
  if (out.has_more_failures)
    out.failures.pop_back();
  auto cause = TUTTI_TRY(find_failure(from, chain));
  if (cause && (cause->is_fatal || out.kind != tree::node_kind::run))
    out.cause = std::move(cause);
  return unit{};
}

void add_newer_versions(summary_response& out, const shard_reader& from, const run_view& run) {
  if (const auto other = reasons::other_version_id(from, run); other > run.run->version_id())
    out.newer_version_id = other;
  out.newer_child = find_newer_subworkflow(from, run);
  if (out.newer_version_id != 0
      || (out.newer_child && out.newer_child->top_level_run.workflow_id == run.name.workflow_id))
    out.restart_version = reasons::current_version_name(from, run.name.workflow_id);
}

/// Only a keyed start records the producer. The signal's shard may be down, or the event expired.
std::optional<entity_id> producer_of(const shard_reader& from, const signal_event_ref& event) {
  if (event.producer)
    return event.producer;
  const auto stored = read_row<stored_signal>(from.of(signal_entity(event.name)),
                                              rows::signal_instance(event.name, event.seq_id));
  return stored && *stored ? (*stored)->producer : std::nullopt;
}

void add_followed_runs(summary_response& out, const shard_reader& from, const run_spec& spec) {
  if (spec.is_child)
    return;
  for (const auto& event : signal_events_of(spec.signals, spec.initiator)) {
    if (!model::parse_run_end_signal(event.name) || out.followed_runs.size() == followed_runs_max)
      continue;
    if (const auto run = producer_of(from, event); run && from.shows_workflow(run->workflow_id))
      out.followed_runs.push_back({{run->workflow_id, run->instance_id, run->run_id}});
  }
}

/// @pre `out.view`, and the failures are added
status add_run(summary_response& out, const shard_reader& from, const summary_request& request) {
  const auto& run = *out.view;
  if (out.kind == tree::node_kind::run)
    out.status_name = to_string(run.state.status);
  // The workflow's shard has the note, and may be down while that of the run is not.
  if (const auto listed = run.run->loop ? std::optional<run_summary>{}
                                        : read_summary(from, run.name);
      listed && *listed && (*listed)->note)
    out.note = {(*listed)->note->text, (*listed)->note->author, (*listed)->note->time};
  if (!run.run->loop)
    add_followed_runs(out, from, run.run->spec);
  add_values(out, params_of_run(run), request);
  out.durations = TUTTI_TRY(timing_of_run(from, run, request.now));
  if (run.state.status == model::run_status::succeeded) {
    // This is only advice, so the summary does without it if a shard of a loop is down.
    if (const auto overhead = read_overhead(from, out, out.durations->worked_ms))
      out.overhead = *overhead;
    return unit{};
  }
  if (out.cause)
    return unit{};
  const auto attempts = TUTTI_TRY(latest_attempts(from, run));
  const auto reason = TUTTI_TRY(reasons::main_reason(from, run, attempts));
  out.message = reason.step_id.empty() ? reason.message : reason.step_id + ": " + reason.message;
  return unit{};
}

status add_step(summary_response& out, const shard_reader& from, const summary_request& request) {
  if (const auto* step = definition_of(out)) {
    out.is_generated = is_generated_step(*step);
    if (const auto* kept = earlier_version_of(out.view->run->spec, out.name, out.attempt))
      out.version_id = kept->version_id;
  }
  if (out.attempt.attempt == 0)
    return unit{};
  auto arguments = TUTTI_TRY(read_arguments(from, out));
  add_values(out, std::move(arguments), request);
  auto params = TUTTI_TRY(read_step_params(from, out));
  add_values(out, std::move(params), request);
  out.durations = timing_of_attempt(from, out.step, out.attempt, request.now);
  if (out.step.run_id != out.run.run_id) {
    // A restart has kept the attempt, so its version is that of its own run.
    const auto own = read_run(from, {out.run.workflow_id, out.run.instance_id, out.step.run_id});
    if (own)
      out.version_id = own->run->version_id();
    out.run.run_id = out.step.run_id;
  }
  return unit{};
}

} // namespace

result<summary_response> read_node_summary(const shard_reader& from, const run_name& run,
                                           const summary_request& request) {
  const auto chain = TUTTI_TRY(tree::resolve_path(from, run, request.path));
  summary_response out{chain.back()};
  out.label = TUTTI_TRY(label_of(from, chain));
  out.time = TUTTI_TRY(read_logical_time(from, closest_run(chain)));
  out.version_id = closest_run(chain).run->version_id();
  add_newer_versions(out, from, *chain.front().view);
  TUTTI_TRY(add_failures(out, from, chain));
  if (!is_run(out))
    TUTTI_TRY(add_step(out, from, request));
  else if (out.view)
    TUTTI_TRY(add_run(out, from, request));
  return out;
}

void run_note::describe(response_fields<run_note>& out) {
  out.schema("SummaryNote");
  out.field("text", &run_note::text);
  out.field("author", &run_note::author);
  out.field("time", &run_note::time);
}

void summary_response::describe(response_fields<summary_response>& out) {
  using self = summary_response;
  static constexpr std::array<std::string_view, 4> kinds{"run", "step", "iteration", "call"};
  out.schema("NodeSummary", "A run, a step, an iteration or a call, in the user's own terms. Its "
                            "run and `step_id` are those for other routes.");
  out.field("kind", [](const self& of) { return kinds[static_cast<std::size_t>(of.kind)]; })
    .one_of({"run", "step", "iteration", "call"});
  out.field("label", &self::label, "Such as `describe [2012-08]`. A run has none.").omit_empty();
  out.field("path", &self::path).omit_empty();
  out.field("status", &self::status_name);
  out.include([](const self& of) { return tree::run_response{of.run}; });
  out.field("step_id", [](const self& of) { return of.step.step_id; }).omit_empty();
  out.field("attempt", [](const self& of) { return of.attempt.attempt; }).omit_empty();
  out.field("workflow_version_id", &self::version_id);
  out
    .field("newer_version_id", &self::newer_version_id,
           "The version of new runs, if it is newer than this run's, and a restart can take it.")
    .omit_empty();
  out.field("newer_subworkflow", &self::newer_child);
  out
    .field("restart_version", &self::restart_version,
           "`latest` or `active`: the `version` with which a restart uses what is newer.")
    .omit_empty();
  out
    .field("followed_runs", &self::followed_runs,
           "Up to 10 runs whose ends have started this run, if the caller may view them.")
    .omit_empty();
  out.field("logical_time", &self::time);
  out.field("timing", &self::durations, "Of a run, or of the latest attempt of a step.");
  out.field("overhead", &self::overhead, "Of a successful run for which `reuse` would pay.");
  out.field("failure", &self::cause, "Why it has failed.");
  out.field("message", &self::message, "The state of an unsuccessful run that has no `failure`.")
    .omit_empty();
  out.field("note", &self::note, "What a user has noted on the run.");
  out.field("inputs", &self::inputs, "Params, after the arguments of a Python step. Up to 200.");
  out.field("outputs", &self::outputs, "Of a step. Up to 200.").omit_empty();
  out
    .field("failures", &self::failures,
           "Up to 20: one for each failed step and call, also if it was ignored or caught.")
    .omit_empty();
  out.field("has_more_failures", &self::has_more_failures).omit_empty();
  out.field("has_log", &self::has_log, "Its type of step writes a log.").omit_empty();
  out.field("is_generated", &self::is_generated, "An SDK has added the step.").omit_empty();
}

} // namespace tutti::engine::views::summaries
