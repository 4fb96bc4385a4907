#pragma once

#include <cstddef>
#include <filesystem>

namespace tutti::ctl {

/// Marks the temporary data folder of a failed run as kept, and removes all but the newest
/// `count_max` marked folders of this user beside it. A folder that was written to after it was
/// marked is in somebody's use and stays. Failures are ignored: the worst is a folder too many.
void keep_failed_folder(const std::filesystem::path& folder, std::size_t count_max);

} // namespace tutti::ctl
