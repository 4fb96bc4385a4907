#pragma once

#include "actors/admin/backup/format.hpp"
#include "actors/executors/blobs/sha256.hpp"

#include <array>
#include <atomic>
#include <deque>
#include <map>

namespace tutti::backup {

/// The files that a chain of backups needs. The `fallback` of a file is the time of the newest
/// backup of the chain that does not need it; 0 if all do.
struct chain_files {
  using digest = std::array<std::uint64_t, 4>;

  struct blob {
    digest sha256{};
    std::int64_t size = 0;
    time_ms fallback = 0;

    auto operator<=>(const blob&) const = default;
  };

  /// Further blobs are not checked. These take 96 MB.
  static constexpr std::size_t blobs_max = 2'000'000;

  void add(const manifest& content);
  void add(const model::blob_ref& copied, time_ms fallback);

  std::int64_t set = 0;
  bool starts_chain = false;
  std::map<std::string, time_ms> records{}; ///< the fallback of manifests and rows files, by key
  std::deque<blob> blobs{};
};

struct chain_damage {
  std::string message{}; ///< names the first file
  time_ms fallback = 0;
  std::int64_t file_count = 1;
};

struct check_request {
  chain_files added{}; ///< since the previous check
  time_ms now = 0;
  std::int64_t read_bytes = 0; ///< on average
};

/// Finds out whether the newest chain can still be restored, a bounded part at a time. It lists the
/// set to find missing files, and reads the files back in turn. It removes a damaged blob, so that
/// the next chain copies it again. One thread at a time.
class chain_check {
public:
  /// `seed` selects the first blob to read, so that frequent restarts leave none out.
  chain_check(archive& target, const std::atomic<bool>& stopping, std::uint64_t seed)
    : target_(target),
      stopping_(stopping),
      last_blob_{seed} {}

  /// Nothing if it found no damage. An error means that the location cannot be checked.
  result<std::optional<chain_damage>> run(check_request request);

private:
  /// Reading a large blob takes several checks.
  struct blob_progress {
    chain_files::blob blob{};
    std::int64_t offset = 0;
    blobs::sha256_hasher hasher{};
  };

  void include(chain_files added);
  status list_records(std::int64_t& listed);
  status list_blobs(std::int64_t& listed);
  status read_records(std::int64_t bytes, std::size_t files_max);
  status read_blobs(std::int64_t bytes, std::size_t files_max);
  result<bool> continue_blob(std::int64_t& bytes_left);
  status remove_blob(const chain_files::blob& blob, std::string_view cause);
  std::string key_of(const chain_files::blob& blob) const;
  void report(const error& failure, time_ms fallback);

  archive& target_;
  const std::atomic<bool>& stopping_;
  chain_files files_; ///< its blobs are sorted and distinct
  time_ms listing_time_ = 0;
  time_ms listing_interval_ms_ = 0;
  std::string last_record_;
  std::int64_t record_credit_bytes_ = 0; ///< negative after a file that exceeded the budget
  chain_files::digest last_blob_;
  std::optional<blob_progress> reading_;
  std::optional<chain_damage> damage_; ///< of the current check
};

} // namespace tutti::backup
