#pragma once

#include "actors/admin/backup/file_index.hpp"
#include "actors/admin/backup/format.hpp"

#include <atomic>
#include <set>
#include <span>

namespace tutti::backup {

/// `ec::not_found` if the row of the blob has been deleted, and `ec::corrupt` if the row exists but
/// the bytes are missing or damaged. Thread-safe.
using blob_reader
  = std::function<result<std::string>(const model::blob_ref&, std::int64_t, std::int64_t)>;

struct blob_copy {
  enum class state : std::uint8_t {
    pending,
    copied,
    expired,
    lost
  };

  model::blob_ref blob{};
  state outcome = state::pending;
  std::int64_t written_bytes = 0;
  std::string cause{}; ///< why it has expired or is lost
};

/// Copies blobs into a set, in parallel, and skips those that the set has. One thread at a time.
class blob_copier {
public:
  blob_copier(archive& target, std::int64_t set, blob_reader source,
              std::function<status()> on_progress);

  /// Sets the outcome of each copy. After an error, some are still pending.
  status copy(std::span<blob_copy> copies);

  /// While it is on, the copier lists the set to learn what it has. That pays off for the blobs of
  /// a base, but not for new ones.
  void expect_old_blobs(bool is_expected);

private:
  status copy_distinct(const std::vector<blob_copy*>& copies);
  status copy_one(blob_copy& copy, const std::atomic<bool>& is_canceled) const;
  bool is_known(const model::blob_ref& blob) const;

  archive& target_;
  std::int64_t set_;
  blob_reader source_;
  std::function<status()> on_progress_;
  bool expects_old_blobs_ = false;
  std::optional<file_index> listed_;
  std::set<file_fingerprint> recent_; ///< copied by this object
};

} // namespace tutti::backup
