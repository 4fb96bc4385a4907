#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace tutti::ctl {

/// Up to `count` elements of a list behind `cursor`, as one page. Asks again where the server
/// ended a page early because of its size.
result<json_value> get_list(const server_link& link, const std::string& target, std::int64_t count,
                            std::string cursor = {});

/// Visits the elements of all pages of a list, until `visit` fails.
status for_each_element(const server_link& link, const std::string& target,
                        const std::function<status(const json_value&)>& visit);

result<boost::json::array> read_all_pages(const server_link& link, const std::string& target);

} // namespace tutti::ctl
