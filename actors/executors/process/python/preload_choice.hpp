#pragma once

#include "actors/executors/process/sandbox_plan.hpp"

#include <optional>
#include <string>
#include <vector>

/// Decides which of a job's modules its warm parent imports. Importing a library can change other
/// libraries, so a parent has only libraries that the job imports first, in the same order.
namespace tutti::worker {

using module_list = std::vector<std::string>;

/// Without the modules of the standard library whose import has no effect on others.
module_list libraries_in(const module_list& modules);

/// A branch is a parent that another one has forked, and that has imported more. It is in the same
/// cgroups, so the branches of other jobs would count toward a limit on memory or processes.
bool allows_branches(const std::optional<sandbox_plan>& sandbox);

/// The modules of the parent that starts as a new interpreter.
module_list root_modules(const module_list& job, const std::optional<sandbox_plan>& sandbox);

/// The branches that lead from `root` to a parent with all libraries of `job`. Each list extends
/// the one before it. Empty unless `root` is a prefix of these libraries.
std::vector<module_list> branches_for(const module_list& job, const module_list& root);

/// The modules of `job` that `parent` lacks.
module_list missing_modules(module_list job, const module_list& parent);

/// In an order without a job, `job_modules` has the libraries of several recent jobs. An empty name
/// ends each list.
std::vector<module_list> split_module_lists(const module_list& joined);

/// Adds `libraries` as the last list, and removes the oldest one if there are too many.
module_list with_module_list(const module_list& joined, const module_list& libraries);

inline constexpr std::size_t warm_branches_max = 16;

} // namespace tutti::worker
