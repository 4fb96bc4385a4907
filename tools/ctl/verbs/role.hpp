#pragma once

#include "tools/ctl/verb.hpp"

#include <vector>

namespace tutti::ctl {

std::vector<verb> role_verbs();

} // namespace tutti::ctl
