#pragma once

#include "runtime/model/definition.hpp"

#include <optional>
#include <string>

/// The params that the role `run` may set. Params become variables and are put into scripts as
/// text, so an arbitrary one is code that runs as the owner.
namespace tutti::access {

/// Whether the workflow has the param at all: declared, opened, or one of the dates of a run.
bool takes_param(const model::workflow& definition, const model::access_control& control,
                 const std::string& name);

/// What it takes `edit` for, as words that follow "needed to"; nothing if `run` is enough.
std::optional<std::string> params_beyond_run(const model::workflow& definition,
                                             const model::access_control& control,
                                             const model::param_map& given);

} // namespace tutti::access
