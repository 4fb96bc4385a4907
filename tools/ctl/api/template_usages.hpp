#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <string>

/// For servers of release 0.4.0 and earlier, which have no index of uses.
namespace tutti::ctl {

/// An empty `version` is left out.
std::string template_route(const std::string& name, const std::string& version);

/// The steps that use the template `name` or one that inherits from it, in the default versions of
/// the workflows that `workflows_target` lists. An empty `version` stands for all versions.
result<boost::json::array> find_template_usages(const server_link& link,
                                                const std::string& workflows_target,
                                                const std::string& name,
                                                const std::string& version);

} // namespace tutti::ctl
