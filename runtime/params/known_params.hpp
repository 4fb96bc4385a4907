#pragma once

#include "runtime/model/definition.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

/// Whether a param that a start sets can have an effect. A workflow may read params that it does
/// not declare, so the declarations alone do not tell a misspelled name.
namespace tutti::params {

/// The declared and built-in params of a workflow.
std::vector<std::string> known_param_names(const model::workflow& definition);

/// In ascending order of effect.
enum class param_use : std::uint8_t {
  none,
  hidden,   ///< a step has a value of its own under this name
  possible, ///< a step passes all params to code that the definition does not show
  read,
};

/// The default version of another workflow. Nothing if it cannot be read.
using workflow_lookup = std::function<std::optional<model::workflow>(const std::string& id)>;

/// Also searches the subworkflows that inherit the param.
param_use use_of_param(const model::workflow& definition, const std::string& name,
                       const workflow_lookup& find_workflow);

} // namespace tutti::params
