#pragma once

#include "actors/executors/kubernetes/kube_api.hpp"
#include "config/options/node_options.hpp"

#include <functional>
#include <string>

namespace tutti::actors {

/// What a process finds around itself.
struct process_surroundings {
  /// A variable of the environment; empty if there is none.
  std::function<std::string(const char* name)> variable;
  /// Where a pod has its service account.
  std::string account_folder = "/var/run/secrets/kubernetes.io/serviceaccount";
};

process_surroundings real_surroundings();

/// Where this node has pods run: as the options say; else, in a pod with a service account, the
/// cluster of that pod. The place has no `api` where there is none.
remote::kube_place kubernetes_of(const config::node_options& options,
                                 const process_surroundings& around);

/// The path of a program that is looked for in PATH; its name if it is not there, or is a path.
std::string program_path(const std::string& name, const process_surroundings& around);

} // namespace tutti::actors
