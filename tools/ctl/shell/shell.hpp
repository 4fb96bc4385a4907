#pragma once

#include "tools/ctl/verb.hpp"

namespace tutti::ctl {

/// `tutti shell`, for the table of verbs.
verb shell_entry();

} // namespace tutti::ctl
