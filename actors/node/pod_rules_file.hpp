#pragma once

#include "config/options/node_options.hpp"
#include "runtime/base/error.hpp"

#include <memory>

namespace tutti::engine {
struct pod_rules;
} // namespace tutti::engine

namespace tutti::actors {

/// Reads the pod template, and the other options for the manifests of pods.
result<std::shared_ptr<const engine::pod_rules>>
read_pod_rules(const config::node_options& options);

} // namespace tutti::actors
