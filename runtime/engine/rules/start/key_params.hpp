#pragma once

#include "runtime/engine/messages/outcome.hpp"

/// The params and the date that `start_on` gives to a run. Such a trigger groups events by some of
/// their params, its *keys*, as in `day: $day`. A *date key* gives the run its date, and a *window*
/// groups the events of a whole period, such as a week.
namespace tutti::engine {

/// One event of each signal of a trigger, by signal name in the order of the definition. The pair
/// is the event's number and its params.
using trigger_match = ordered_map<std::pair<std::int64_t, model::signal_values>>;

/// The run params of a match. @pre the trigger has `key_params`
model::param_map key_params_of(const model::signal_trigger& trigger, const trigger_match& match,
                               const std::vector<std::string>& key);

/// Restricts key params that a caller with only the role `run` has announced, if the workflow lists
/// its `allowed_params`.
void restrict_announced_params(run_spec& spec, const model::workflow& definition);

/// The keys of windows whose period is longer than a day.
ordered_map<model::period_unit> long_window_keys(const model::workflow& definition);

/// For a start without events: a warning about the keys that get no value. Nothing if all keys of
/// at least one trigger have values.
std::optional<std::string> unset_keys_warning(const model::workflow& definition,
                                              const model::param_map& run_params);

/// For a start with events: names the params that keep their default although an event has another
/// value under their name.
std::optional<std::string> ignored_event_params_warning(const model::workflow& definition,
                                                        const run_spec& spec);

/// The literal value of a param as text. Empty unless it is a string or an integer.
std::string literal_key(const model::param* param);

/// Writes the date in the format of the param's default (`20260105` or `2026-01-05`), or else in
/// that of the `supplied` value.
model::value format_date_key(std::int64_t day, const model::param* declared,
                             const std::string& supplied);

/// The RUN_TS of a run for that day: the first moment at which both UTC and the workflow's zone
/// have that date, as in a backfill.
time_ms run_ts_of_key_day(std::int64_t day, const model::workflow& definition);

/// Keeps `RUN_TS` and the date key of `start_on` in agreement: a start that sets one of them gets
/// the other. So a signal, a backfill and a manual start produce the same run for a date. A start
/// that sets neither gets the date of the run that has sent its events.
void align_run_date(run_spec& spec, const model::workflow& definition, time_ms now);

} // namespace tutti::engine
