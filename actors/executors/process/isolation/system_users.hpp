#pragma once

#include "actors/executors/process/sandbox_plan.hpp"
#include "runtime/engine/rules/job/run_as.hpp"

namespace tutti::actors {

/// A plan with nothing but the user: ids, groups, name and home. An account with ids is not looked
/// up. Fails if the machine has no such user, or if it would be root or, for `{owner}`, a system
/// user without a rule saying so.
result<worker::sandbox_plan> look_up_user(const engine::account& account, const std::string& owner);

bool can_switch_users();

/// The name of the account of this process, if it has one, and then its UID.
std::vector<std::string> own_account_names();

} // namespace tutti::actors
