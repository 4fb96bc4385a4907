#pragma once

#include "tools/ctl/api/locate.hpp"

#include <string>
#include <string_view>

namespace tutti::ctl {

/// The Python traceback of the latest attempt of a failed step: the one that its job reported, or
/// else the one at the end of its standard error. Empty if there is none.
std::string traceback_of(const server_link& link, const run_name& run, const std::string& step_id);

/// Each line after `prefix`, made safe for a terminal.
std::string indented_lines(std::string_view text, std::string_view prefix);

} // namespace tutti::ctl
