#pragma once

#include "runtime/base/error.hpp"

#include <filesystem>
#include <string_view>

/// Small files and folders that only their owner can read and that survive a power cut.
namespace tutti::actors {

/// Replaces the file atomically: after a crash it has the old content or the new one.
status write_durable_file(const std::filesystem::path& file, std::string_view bytes);

/// Makes the folder and its missing parents. Leaves those alone that exist.
status make_durable_folder(const std::filesystem::path& folder);

} // namespace tutti::actors
