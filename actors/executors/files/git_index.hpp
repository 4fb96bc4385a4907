#pragma once

#include <filesystem>
#include <set>
#include <string>

namespace tutti::files {

/// The absolute paths of the files that the checkout at `top` and its submodules track. A file
/// counts once it is staged. An index that cannot be read, or that is split, tracks nothing.
/// @pre `top` is canonical
std::set<std::string> tracked_files(const std::filesystem::path& top);

} // namespace tutti::files
