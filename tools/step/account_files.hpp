#pragma once

#include "actors/executors/process/sandbox_plan.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// The texts of /etc/passwd and /etc/group. This program is linked statically, so it cannot use the
/// name service of the C library.
namespace tutti::step {

/// The home directory in the entry of a user, if there is an entry.
std::optional<std::string> home_in_passwd(std::string_view passwd, std::int64_t uid);

/// The lines that the files lack for the account of a job, whose `uid` and `gid` are not negative.
std::string missing_passwd_lines(std::string_view passwd, const worker::sandbox_plan& account);
std::string missing_group_lines(std::string_view group, const worker::sandbox_plan& account);

} // namespace tutti::step
