#pragma once

#include "actors/executors/process/unique_fd.hpp"
#include "config/load/environment.hpp"
#include "tools/ctl/output/json_view.hpp"

#include <filesystem>

namespace tutti::ctl {

/// Is set in the process that pushes for `tutti dev`, and has the root of its directory.
inline constexpr auto dev_push_variable = "TUTTI_DEV_PUSH";

/// A directory with workflows, and what `tutti dev` keeps for it. That is outside the directory, so
/// no bundle, commit or image includes it, and no repository can supply a server's address.
struct dev_directory {
  std::filesystem::path root;
  std::filesystem::path state; ///< empty if the user has no home

  dev_directory(const config::environment& variables, std::filesystem::path canonical_root);

  std::filesystem::path data() const { return state / "data"; }

  /// `url`, `python` and `sdk` of the latest start.
  std::filesystem::path server_file() const { return state / "server.json"; }

  /// The `push_state` after the latest push.
  std::filesystem::path push_file() const { return state / "push.json"; }

  /// In which the SDK lists the `files` that it cannot load.
  std::filesystem::path failures_file() const { return state / "failures.json"; }

  /// The memory of the `notice_filter` of pushes.
  std::filesystem::path notices_file() const { return state / "notices.json"; }

  /// Creates `state`, and reserves it while the result is open. `conflict` if another process has.
  result<worker::unique_fd> lock() const;

  /// The socket on which other commands wait for the next push. It does not block. @pre `lock`
  result<worker::unique_fd> listen() const;

  /// No descriptor unless `tutti dev` runs. It sends one byte when it has pushed all saved files.
  worker::unique_fd connect() const;
};

/// The `state` of the `tutti dev` of this user that is running at `url`, for any directory. Empty
/// if there is none.
std::filesystem::path dev_state_at_url(const config::environment& variables,
                                       const std::string& url);

/// Where this program keeps files between its runs. Empty if the user has no home.
std::filesystem::path user_state_directory(const config::environment& variables);

/// Marks a file or directory as used, and returns it. If it is new, removes its siblings that were
/// not used for 30 days.
std::filesystem::path use_expiring_entry(std::filesystem::path path);

/// Null if the file is missing or damaged.
json_value read_dev_file(const std::filesystem::path& file);

} // namespace tutti::ctl
