#pragma once

#include "tools/ctl/invocation.hpp"

#include <unistd.h>

#include <iostream>

namespace tutti::ctl {

/// A script inherits its terminal, but only a typed command leads the foreground process group.
inline bool is_run_by_script(const surroundings& around) {
  const auto foreground = ::tcgetpgrp(STDIN_FILENO);
  return around.keyboard == &std::cin && foreground > 0 && foreground != ::getpid();
}

} // namespace tutti::ctl
