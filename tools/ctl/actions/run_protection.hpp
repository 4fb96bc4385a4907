#pragma once

#include "tools/ctl/api/plans.hpp"
#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// How `tutti run FILE` stores its definitions, so that it changes no version that a trigger
/// starts, or that someone else may rely on.
struct run_protection {
  std::string reason_for_trial{}; ///< a clause; empty if the definitions can be pushed
  /// For the push of each definition. Triggers that are not on yet stay off.
  std::vector<plan_options> push_options{};
};

result<run_protection> protection_of(const invocation& call, const definition_set& definitions);

} // namespace tutti::ctl
