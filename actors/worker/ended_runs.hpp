#pragma once

#include "actors/worker/run_folder.hpp"
#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>

namespace tutti::worker {

/// Folders of attempts whose end is recorded, in one folder per day (days since the epoch), so
/// that what is too old is found without looking at the rest. Nothing here is locked: one thread
/// moves and removes, others only find.
class ended_runs {
public:
  explicit ended_runs(std::string folder) : folder_(std::move(folder)) {}

  /// Moves a run folder here. One that is gone already is no error.
  status take(const std::string& from, const std::string& step_uuid, std::int64_t day) const;

  /// The folder of an attempt; looks from the newest day back, once per kept day. Fails with
  /// not_found only if there certainly is none.
  result<std::string> find(const std::string& step_uuid) const;

  /// Opens the folder of an attempt in `runs_dir`, else here. One that is moved meanwhile is found.
  result<run_folder> open(const std::string& runs_dir, const std::string& step_uuid) const;

  /// Removes at most `most` attempts of days before `oldest`; true if more are left. One that fails
  /// holds up no other.
  result<bool> remove_before(std::int64_t oldest, std::size_t most) const;

  /// Removes a run folder. If it holds files of other users, what remains of it is moved to
  /// `unremovable/`, where no sweep meets it again.
  status remove(const std::string& path) const;

  /// Folders in `unremovable/`, counted up to 1,000.
  std::size_t count_unremovable() const;

private:
  std::string folder_;
};

} // namespace tutti::worker
