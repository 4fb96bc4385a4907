#pragma once

#include "tools/ctl/command.hpp"

namespace tutti::ctl {

/// `tutti cluster rotate-ca`.
command rotate_ca_subcommand();

} // namespace tutti::ctl
