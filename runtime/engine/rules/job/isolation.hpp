#pragma once

#include "runtime/engine/rules/job/run_as.hpp"
#include "runtime/engine/state/step.hpp"

/// The params `run_as`, `sandbox` and `container`. The two maps count only if they have an entry
/// that belongs there, so definitions that use the names for something else keep their meaning.
namespace tutti::engine {

struct engine_options;

/// The literal `run_as` of a workflow; empty if it has none.
std::string run_as_of(const model::workflow& definition);

/// The account that a step requests: its own `run_as`, else that of the loops around it, else its
/// workflow's.
std::string run_as_of(const step_memory& memory);

/// Sets `job.isolation`, and adds the labels of a node that enforces it. Returns a note for the
/// step's timeline, or an empty string. `policy` is the operator's, and may be null.
result<std::string> isolate(launch_job& job, const step_memory& memory,
                            const run_as_policy* policy);

/// The account of a step's pod. Fails if the owner may not use it, or if it has no numeric user ID.
result<account> pod_account(const step_memory& memory, const run_as_policy& policy);

/// For a push: a sentence for each step whose `run_as` this server cannot apply.
std::vector<std::string> inapplicable_accounts(const model::workflow& definition,
                                               const engine_options& options);

/// A sentence for each step that gets no `sandbox` or `container`, although its workflow or a loop
/// around it has one as a param.
std::vector<std::string> misplaced_isolation(const model::workflow& definition);

/// Checks the entries of a step's definition that are known before it runs.
status check_isolation(const model::step& step);

} // namespace tutti::engine
