#pragma once

#include "tools/ctl/output/json_view.hpp"

#include <filesystem>

namespace tutti::ctl {

/// The field `git` of a manifest. Empty outside a repository. Fails if `git` cannot read the
/// commit.
result<boost::json::object> git_state_of(const std::filesystem::path& directory);

} // namespace tutti::ctl
