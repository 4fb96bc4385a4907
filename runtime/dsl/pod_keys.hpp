#pragma once

#include "runtime/dsl/yaml_tree.hpp"

namespace tutti::dsl {

/// Rewrites the `kubernetes` map of a job into values that params can hold. Numbers and booleans in
/// `env` become strings, and each list of maps in `pod` becomes a map with the keys `_0`, `_1`.
entry kubernetes_as_params(entry kubernetes);

/// Whether the map has an image. Otherwise it is an ordinary param of a shell job.
bool names_pod_image(const entry& kubernetes);

} // namespace tutti::dsl
