#pragma once

#include "actors/executors/files/bundle_packing.hpp"
#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

#include <filesystem>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// Keeps the files that nobody has tracked or named from the other users of a server.
namespace tutti::ctl {

/// False only for a server that is private to this account on this machine.
result<bool> is_shared_server(const server_link& link);

files::bundle_target bundle_target_of(const invocation& call);

/// The files that a YAML definition names, relative to its bundle `root`: itself, and the values
/// of settings such as `file` and `input_path`.
/// @pre `definition` is absolute, and `root` is canonical
std::set<std::string> named_files(std::string_view yaml, const std::filesystem::path& definition,
                                  const std::filesystem::path& root);

/// Tells the user that a bundle lacks these files.
std::string untracked_notice(const std::vector<std::string>& names);

/// Fails if the server is shared, and a bundle has an undecided file that none of the definitions
/// names. Call it before the first upload.
status check_undecided_files(const server_link& link, std::span<const definition_file> definitions);

} // namespace tutti::ctl
