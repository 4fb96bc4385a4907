#pragma once

#include "actors/executors/process/job.hpp"
#include "runtime/base/error.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// A directory that steps share, and that outlives their runs. It is either the user's own, on the
/// server of `tutti dev --in-place`, or one that a single server keeps for a project. Only the
/// server's options enable either, so nothing that is pushed can choose a directory elsewhere.
namespace tutti::files {

/// In a bundle that was packed for `in-place`. It starts with two absolute paths, each followed by
/// NUL: the directory in which steps start, and the one that the bundle stands for.
inline constexpr char in_place_bundle_file[] = ".tutti/in-place";

struct project_directory_options {
  std::string in_place{};                   ///< the user's directory; may be empty
  std::vector<std::string> kept_projects{}; ///< full names
  std::string kept_root{};                  ///< has a directory for each of those
  /// What steps in place get from the environment of the server.
  std::vector<std::pair<std::string, std::string>> variables{};
};

struct project_directory {
  std::string root{};  ///< empty if the job has none
  std::string start{}; ///< the working directory
  bool is_in_place = false;
};

/// @param bundle the unpacked bundle of the job; may be empty
project_directory find_project_directory(const project_directory_options& options,
                                         std::string_view owner, const std::string& bundle);

/// Gives a job in place the variables of `.env` and of the server. Its own take precedence.
status add_user_variables(const project_directory_options& options, worker::job_spec& spec);

/// Creates a kept directory, and writes the bundle's files into it. A file is written only if it
/// differs from the last one that was pushed under its name, so the changes of steps survive a push
/// that leaves it alone. If steps have also changed such a file, it fails with precondition_failed
/// and writes nothing. Nothing is deleted.
status update_kept_directory(const std::string& directory, const std::string& bundle,
                             const std::optional<worker::sandbox_plan>& sandbox);

/// Fills the private directory of a job with links to the entries of `source`, except for its input
/// files and what `outputs` matches. `target` is the path of `source` as the job sees it.
status link_project_entries(const std::string& source, const std::string& target,
                            const std::string& directory, const std::vector<std::string>& outputs);

} // namespace tutti::files
