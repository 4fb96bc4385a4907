#include "runtime/engine/index/state.hpp"
#include "runtime/engine/signal/event_text.hpp"
#include "runtime/engine/workflow/processor.hpp"

#include <utility>

/// Records signal events that started nothing.
namespace tutti::engine {

void workflow_processor::on(const signals_dropped& x) {
  auto& state = mem_.state;
  if (state.latest_version == 0)
    return;
  // A repair is meant to announce its partitions again. A trigger that misses them says so itself.
  if (const auto run = x.step_id.empty() ? std::optional<run_summary>{}
                                         : summary_of({x.instance_id, x.run_id});
      run && *run) {
    if (const auto* key = keys_.find((*run)->key); key && key->rerun_instance == x.instance_id)
      return;
    const auto backfill = (*run)->backfill_id != 0 ? backfills_.find((*run)->backfill_id)
                                                   : result<backfill_record*>{nullptr};
    if (backfill && *backfill && !(*backfill)->spec.variant.empty())
      return;
  }
  if (!state.drops || state.drops->last_time + signal_drops_shown_ms <= ctx_.now) {
    state.drops = signal_drops{.first_time = ctx_.now};
    write_bytes(rows::facet_of(facet::dropped_signals, {}, state.workflow_id), {});
  }
  state.drops->latest = x;
  state.drops->latest.message = bounded_signal_report(x.message);
  state.drops->count += x.count;
  state.drops->last_time = ctx_.now;
  note_signal(x.step_id.empty() ? x.message
                                : "Instance [" + std::to_string(x.instance_id) + "], step ["
                                    + x.step_id + "]: " + x.message);
}

/// A long series of these entries shares its last slot, so that it cannot push the changes of the
/// workflow out of the timeline.
void workflow_processor::note_signal(std::string log) {
  constexpr std::int64_t series_max = 20;
  auto& state = mem_.state;
  const auto series = state.signal_notes + 1;
  log = bounded_signal_report(std::move(log));
  if (series > series_max) {
    --state.note_count;
    log += " (" + std::to_string(series - series_max) + " earlier entries about signals omitted)";
  }
  note("maestro", std::move(log));
  state.signal_notes = series;
}

void workflow_processor::clear_signal_drops() {
  if (!mem_.state.drops)
    return;
  mem_.state.drops.reset();
  erase_row(rows::facet_of(facet::dropped_signals, {}, mem_.state.workflow_id));
  changed_ = true;
}

} // namespace tutti::engine
