#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <cstdint>
#include <string>

namespace tutti::ctl {

/// Up to `count` elements of a list behind `cursor`, as one page. Asks again where the server
/// ended a page early because of its size.
result<json_value> get_list(const server_link& link, const std::string& target, std::int64_t count,
                            std::string cursor = {});

} // namespace tutti::ctl
