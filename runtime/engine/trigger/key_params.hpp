#pragma once

#include "runtime/engine/trigger/start.hpp"

/// The params and the date that `start_on` gives to a run.
namespace tutti::engine {

/// The run params of a match. @pre the trigger has `key_params`
model::param_map key_params_of(const model::signal_trigger& trigger, const trigger_match& match);

/// Restricts key params that a caller with only the role `run` has announced, if the workflow lists
/// its `allowed_params`.
void restrict_announced_params(run_spec& spec, const model::workflow& definition);

/// The keys of the rollups to weeks and months.
ordered_map<model::period_unit> long_window_keys(const model::workflow& definition);

/// For a start without events: names the keys that get no value, unless a trigger has all of its
/// own.
std::optional<std::string> unset_keys_warning(const model::workflow& definition,
                                              const model::param_map& run_params);

/// For a start without events: the keys that do not follow its date, because they get a fixed
/// default or no value. Empty if a trigger has no such key.
std::vector<std::string> constant_keys(const model::workflow& definition,
                                       const model::param_map& run_params);

/// Whether a value is a path or file name that contains dates, and none of them is that day.
bool is_file_of_other_day(std::string value, std::int64_t day);

/// For a start with a date and without events: names a key whose default is another day's file.
std::optional<std::string> default_file_warning(const model::workflow& definition,
                                                const model::param_map& run_params);

/// Keeps `RUN_TS` and the date key of `start_on` in agreement: a start that sets one of them gets
/// the other. So a signal, a backfill and a manual start produce the same run for a date.
void align_run_date(run_spec& spec, const model::workflow& definition, time_ms now);

} // namespace tutti::engine
