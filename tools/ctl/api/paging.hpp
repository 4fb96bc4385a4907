#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace tutti::ctl {

/// Empty on the last page.
std::string next_cursor(const json_value& page);

/// Calls `read` with each cursor of a list. It returns that page, or null to stop.
status follow_cursors(std::string cursor,
                      const std::function<result<json_value>(const std::string& cursor)>& read);

/// All pages as one: arrays are joined, numbers added, and a flag is true if it is on any page.
result<json_value> sum_pages(const server_link& link, const std::string& target,
                             const std::string& method = "GET");

/// For a route that is a summary without `all=true`: the summary if it is complete, else the sum of
/// the pages.
result<json_value> get_complete(const server_link& link, const std::string& target);

/// Up to `count` elements of a list behind `cursor`, as one page. Asks again where the server
/// ended a page early because of its size.
result<json_value> get_list(const server_link& link, const std::string& target, std::int64_t count,
                            std::string cursor = {});

/// Visits the elements of all pages of a list, until `visit` fails.
status for_each_element(const server_link& link, const std::string& target,
                        const std::function<status(const json_value&)>& visit);

result<boost::json::array> read_all_pages(const server_link& link, const std::string& target);

} // namespace tutti::ctl
