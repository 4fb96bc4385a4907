#pragma once

#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// `tutti import crontab`: writes a workflow file into `directory` for each entry.
exit_code import_crontab(const invocation& call, const std::string& directory);

} // namespace tutti::ctl
