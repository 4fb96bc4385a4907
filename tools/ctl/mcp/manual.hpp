#pragma once

#include "tools/ctl/output/json_view.hpp"

#include <string_view>

namespace tutti::ctl::mcp {

/// The passages of the embedded manual that match the words best, each with its page and heading.
result<json_value> search_manual(std::string_view query);

} // namespace tutti::ctl::mcp
