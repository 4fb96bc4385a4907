#pragma once

#include "runtime/model/param.hpp"

/// What the system adds to the params of steps that run in a container (spec 02 §12.3).
namespace tutti::model::step_types {

/// Of Kubernetes steps: the MAP `kubernetes`, which must get an image.
const model::param_map& kubernetes_defaults();

/// Of notebook steps: the same without a need for an image, since a notebook may run as a local
/// process, and the MAP `notebook`, which must get an input path.
const model::param_map& notebook_defaults();

} // namespace tutti::model::step_types
