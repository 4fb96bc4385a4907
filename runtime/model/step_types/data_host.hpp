#pragma once

#include "runtime/model/step_types/descriptor.hpp"

#include <string_view>
#include <vector>

/// What the step types that run in the Python package `tutti._data` have in common.
namespace tutti::model::step_types {

inline constexpr std::string_view data_host_package = "tutti._data.";
/// Lists the groups of `drivers.json` that a job needs, separated by commas.
inline constexpr std::string_view drivers_variable = "TUTTI_DRIVERS";
/// In that list: the drivers for the job's connections, whose kinds only the node knows.
inline constexpr std::string_view drivers_of_connections = "connections";

/// @pre `entry` starts with `data_host_package`
result<process_command> data_host_command(std::string_view entry,
                                          const std::vector<std::string_view>& drivers);

/// Checks the entry `query` of the map at `path`, such as `sql` or `copy.from`.
status check_query(std::string_view path, const step& definition);

/// The names after a colon in the step's queries. Some may be in strings or comments.
std::vector<std::string> bound_param_names(const step& definition);

param_spec query_setting(bool required);
param_spec references_setting();
param_spec bind_params_setting();
param_spec data_interpreter_param();

} // namespace tutti::model::step_types
