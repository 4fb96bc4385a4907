#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <string_view>

namespace tutti::http {

/// CI systems put tokens into the URL of the remote.
std::string origin_without_credentials(std::string origin);

/// The web page of the file `git.path` at the commit `git.sha`; empty if it is unknown. Without a
/// `pattern`, only repositories on github.com, gitlab.com and bitbucket.org have one.
std::string source_link(std::string pattern, const model::git_info& git);

} // namespace tutti::http
