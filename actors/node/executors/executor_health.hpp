#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

namespace tutti::actors {

/// Why steps would fail in a data directory because it is full or read-only; empty if neither. At
/// most a tenth of a small file system is reserved.
std::string find_disk_problem(const std::filesystem::path& data, std::int64_t reserve_bytes);

/// Why no file can be written there; empty if one can. It finds quotas and I/O errors too.
std::string find_write_problem(const std::filesystem::path& data);

/// Why no supervisor can start, such as a limit of processes or a removed program; empty if one
/// can. It waits for that process.
std::string find_process_problem(std::string step_binary);

} // namespace tutti::actors
