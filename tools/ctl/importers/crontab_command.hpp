#pragma once

#include "runtime/base/error.hpp"
#include "tools/ctl/importers/crontab_reader.hpp"

#include <string>
#include <vector>

namespace tutti::ctl {

/// The shell command of a step that does what cron does with the entry. Fails if there is none, or
/// if the command starts with a user. Adds to `warnings` what may behave differently.
result<std::string> crontab_command(const crontab_entry& entry, std::vector<std::string>& warnings);

} // namespace tutti::ctl
