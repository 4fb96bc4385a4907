#pragma once

#include "runtime/views/views.hpp"

#include <map>
#include <optional>
#include <string>

namespace tutti::engine {

/// By path: a string that differs if the content or the mode of the file does.
using bundle_listing = std::map<std::string, std::string>;

/// The user's files in a bundle of the workflow. Nothing if the bundle is gone, or is no plain zip
/// archive. It reads only the end of the archive.
result<std::optional<bundle_listing>> read_bundle_listing(const shard_reader& from,
                                                          const std::string& workflow_id,
                                                          const std::string& sha256);

} // namespace tutti::engine
