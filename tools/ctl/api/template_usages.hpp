#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <functional>
#include <string>

namespace tutti::ctl {

/// An empty `version` is left out.
std::string template_route(const std::string& name, const std::string& version);

/// Visits the elements of all pages of a list, until `visit` fails.
status for_each_element(const server_link& link, const std::string& target,
                        const std::function<status(const json_value&)>& visit);

/// The steps that use the template `name` or one that inherits from it, in the default versions of
/// the workflows that `workflows_target` lists. An empty `version` stands for all versions.
result<boost::json::array> find_template_usages(const server_link& link,
                                                const std::string& workflows_target,
                                                const std::string& name,
                                                const std::string& version);

} // namespace tutti::ctl
