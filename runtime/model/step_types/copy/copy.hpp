#pragma once

#include "runtime/model/definition.hpp"

#include <string>

namespace tutti::model::step_types::copy {

/// The relative path that a Copy step writes in its own working directory, which makes it an output
/// file of the run. Empty for other targets and other steps. `params` may be evaluated.
std::string run_file_target(const step& definition, const param_map& params);

/// Whether the step is a Copy step whose own settings name a table as the target.
bool loads_table(const step& definition);

} // namespace tutti::model::step_types::copy
