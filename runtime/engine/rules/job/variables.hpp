#pragma once

#include "runtime/engine/messages/outcome.hpp"

#include <string>
#include <string_view>

/// Params that are too long to be environment variables of a process.
namespace tutti::engine {

/// Decides which params fit into the environment of one process.
class environment_budget {
public:
  /// Whether the variable fits; if so, it is counted.
  bool take(std::string_view name, std::string_view value);

private:
  std::size_t long_bytes_ = 0;
};

/// Sets those of the variables that the job does not have yet.
void add_default_variables(launch_job& job, const model::string_map& variables);

/// Whether the script or command of a job visibly reads an environment variable.
bool reads_variable(const launch_job& job, std::string_view name);

/// Whether the job can do without the variable of a param. Any program may read a variable, so that
/// is certain only if the job's code reads `$TUTTI_PARAMS` instead, or starts only standard tools.
bool can_omit_variable(const launch_job& job, std::string_view name);

/// Tells the user that a param is no variable, and what to do.
std::string unset_variable_note(const std::string& name);

} // namespace tutti::engine
