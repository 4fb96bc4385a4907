#pragma once

#include "tools/ctl/invocation.hpp"

#include <filesystem>

/// Whether the local server runs steps in the user's directory. The choice is a variable of this
/// process, so that the pushes in its child processes follow it.
namespace tutti::ctl {

inline constexpr auto in_place_variable = "TUTTI_EXPORT_IN_PLACE";

/// Selects the directory for a server that this command starts for `file`: that of the file's
/// project, or `directory` outside it. Selects none if a flag, the project's settings or the
/// server's options require a copy.
status choose_in_place(const invocation& call, const std::filesystem::path& file,
                       const std::filesystem::path& directory);

/// Empty unless the command's server runs in place.
std::string in_place_directory(const invocation& call);

/// The command line that starts the server of this command again.
std::string local_server_command(const invocation& call, const std::string& data_directory);

/// Rejects a flag that a running server does not follow.
status check_in_place_flags(const invocation& call);

} // namespace tutti::ctl
