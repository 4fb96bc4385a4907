#pragma once

#include "runtime/engine/rules/params/template_use.hpp"

namespace tutti::engine {

/// A template with jobs inherits no params, unlike a subworkflow. Returns an error for each param
/// that a call leaves at its default although the workflow, or a loop around the call, has a param
/// of that name. A call says that it means the default by listing the name in `tutti_defaults`.
/// `find` is for the calls that are not linked, and may be null.
std::vector<std::string> unpassed_param_errors(const model::workflow& caller,
                                               const template_reader& find = {});

/// The first such error that a change of templates causes. A template can gain a param that its
/// caller has too, and the caller's push could not check that.
std::optional<std::string> newly_unpassed_param(const model::workflow& before,
                                                const model::workflow& after);

} // namespace tutti::engine
