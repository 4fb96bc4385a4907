#include "runtime/engine/entities/workflow/run_ends.hpp"

#include "runtime/engine/entities/signal/retention.hpp"
#include "runtime/model/signals/run_end_names.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>

// The signal treats the end of a run like the write of a table's partition: each one is a new
// version of its day. Joins, corrections and the protection against cycles need no rule of their
// own.
namespace tutti::engine {

namespace {

/// The first listener finds so many earlier instances, because a step may wait for a run that has
/// ended before the step began.
constexpr std::int64_t earlier_instances_max = 100;

/// Empty for a run that has not finished, or that was stopped.
std::string signal_of_result(const std::string& workflow_id, model::run_status result) {
  using model::run_status;
  const auto is_failure = result == run_status::failed || result == run_status::timed_out;
  if (!is_failure && result != run_status::succeeded)
    return {};
  return model::run_end_signal{workflow_id, is_failure}.name();
}

} // namespace

status run_end_announcer::on(const follow_run_ends& request) {
  auto key = run_end_signal_key(request.signal);
  if (request.is_erased) {
    erase_row(std::move(key));
    return unit{};
  }
  if (request.unwatch) {
    send(signal_entity(request.signal), *request.unwatch);
    return unit{};
  }
  const auto followed = TUTTI_TRY(ctx_.rows->get(key));
  if (!followed) {
    write_bytes(std::move(key), {});
    if (existed_)
      mark_followed();
    TUTTI_TRY(announce_earlier_runs(request.signal));
  }
  if (request.watch)
    send(signal_entity(request.signal), *request.watch);
  return unit{};
}

void run_end_announcer::set_chain(run_ref run, const std::vector<std::string>& chain) {
  if (!chain.empty())
    chains_[run] = chain;
}

status run_end_announcer::finish() {
  if (!existed_ && state_.latest_version != 0)
    TUTTI_TRY(find_earlier_followers());
  return is_followed_ ? announce_ended_runs() : status{unit{}};
}

/// A workflow can be followed before its first push, and across its deletion.
status run_end_announcer::find_earlier_followers() {
  for (const auto is_failure : {false, true}) {
    const auto signal = model::run_end_signal{state_.workflow_id, is_failure}.name();
    const auto followed = TUTTI_TRY(ctx_.rows->get(run_end_signal_key(signal)));
    if (followed)
      mark_followed();
  }
  return unit{};
}

void run_end_announcer::mark_followed() {
  is_followed_ = true;
  mark_changed();
}

status run_end_announcer::announce_ended_runs() {
  for (const auto& run : runs_.ended()) {
    const auto summary = TUTTI_TRY(runs_.summary_of(run));
    invariant(summary.has_value(), "a run that has just ended has its summary");
    const auto signal = signal_of_result(state_.workflow_id, summary->status);
    if (signal.empty() || summary->is_imported)
      continue;
    const auto followed = TUTTI_TRY(ctx_.rows->get(run_end_signal_key(signal)));
    if (followed)
      announce(signal, run, *summary, {});
  }
  return unit{};
}

status run_end_announcer::announce_earlier_runs(const std::string& signal) {
  const auto last = state_.latest_instance_id;
  const auto first = std::max(state_.deleted_instance_id, last - earlier_instances_max) + 1;
  for (auto instance = first; instance <= last; ++instance) {
    const auto run = TUTTI_TRY(runs_.latest_run(instance));
    if (!run)
      continue;
    const auto summary = TUTTI_TRY(runs_.summary_of(*run));
    if (summary && signal_of_result(state_.workflow_id, summary->status) == signal)
      announce(signal, *run, *summary, earlier_run_request);
  }
  return unit{};
}

void run_end_announcer::announce(const std::string& signal, run_ref run, const run_summary& summary,
                                 std::string_view kind) {
  const auto producer = instance_entity(state_.workflow_id, run.first, run.second);
  announce_signal request;
  request.request = kind;
  request.by = signal_listener{producer, summary.uuid, signal_listener::unawaited_write};
  request.producer = producer;
  request.date
    = run_date{.run_ts = summary.run_ts, .day = summary.day, .timezone = summary.timezone};
  if (const auto chain = chains_.find(run); chain != chains_.end())
    request.chain = chain->second;
  request.what.name = signal;
  auto& params = request.what.params.emplace();
  if (summary.day != 0)
    params.set(std::string{model::run_end_day_param},
               model::signal_value{std::int64_t{std::stoll(model::compact_date_of(summary.day))}});
  auto& payload = request.what.payload.emplace();
  payload.set("instance_id", model::raw_json{std::to_string(run.first)});
  payload.set("run_id", model::raw_json{std::to_string(run.second)});
  payload.set("run_ts", model::raw_json{std::to_string(summary.run_ts)});
  payload.set("status", model::raw_json{fmt::format("\"{}\"", to_string(summary.status))});
  send(signal_entity(signal), std::move(request));
}

} // namespace tutti::engine
