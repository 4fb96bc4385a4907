#pragma once

#include "actors/executors/process/attempt_files.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>

namespace tutti::worker {

/// Attempts whose end is recorded, in one folder per day (days since the epoch), so that what is
/// too old is found without looking at the rest. Each is a pack (see `attempt_files`), or its run
/// folder if that was not packed. Nothing here is locked: one thread moves and removes, others only
/// find.
class ended_runs {
public:
  explicit ended_runs(std::string folder) : folder_(std::move(folder)) {}

  /// Moves a run folder here. One that is gone already is no error.
  status take(const std::string& from, const std::string& step_uuid, std::int64_t day) const;

  /// Writes the pack of an attempt.
  status pack(const attempt_files& files, const std::string& step_uuid, std::int64_t day,
              std::string_view report, run_folder::durable how) const;

  /// The path of an attempt; looks from the newest day back, once per kept day. Fails with
  /// not_found only if there certainly is none.
  result<std::string> find(const std::string& step_uuid) const;

  /// Opens the folder of an attempt in `runs_dir`, else here. One that is moved meanwhile is found.
  /// Fails with conflict if the attempt is packed.
  result<run_folder> open(const std::string& runs_dir, const std::string& step_uuid) const;

  result<attempt_files> open_files(const std::string& step_uuid) const;

  /// Removes up to `most` of the oldest attempts, whatever their age, and says how many. The newest
  /// hundred stay as far as they fit into `spared_bytes`.
  std::size_t remove_oldest(std::size_t most, std::int64_t spared_bytes) const;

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
