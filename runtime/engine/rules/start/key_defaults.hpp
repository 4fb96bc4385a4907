#pragma once

#include "runtime/model/definition.hpp"

/// What the keys of `start_on` get in a start without events, such as a backfill.
namespace tutti::engine {

/// The keys that would take their defaults, because neither the date nor a run param sets them.
/// Empty if at least one trigger gets all its keys.
std::vector<std::string> defaulted_keys(const model::workflow& definition,
                                        const model::param_map& run_params);

/// The default of a key on a day, with its references resolved. An empty string if there is no
/// default, and nothing if only the run can compute it.
std::optional<std::string> default_of_key(const model::workflow& definition,
                                          const model::param_map& run_params,
                                          const std::string& name, std::int64_t day);

/// Whether a value looks like a file: an absolute path, a URL, a name with the extension of a data
/// file, or a name with any extension and a digit or a directory.
bool is_file_name(std::string_view value);

/// For a start with a date: names a key that is read, and whose default is not a file of that date.
std::optional<std::string> default_file_warning(const model::workflow& definition,
                                                const model::param_map& run_params);

} // namespace tutti::engine
