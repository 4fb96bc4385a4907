#pragma once

#include "runtime/engine/messages/run_lifecycle.hpp"

namespace tutti::engine {

/// Adds the events of `earlier`, up to the limit for one run.
void merge_events(run_signals& signals, const run_signals& earlier);

/// Gives a run the events that come with its launch, if any.
void apply_launch_events(run_spec& spec, const launch_run& launch);

} // namespace tutti::engine
