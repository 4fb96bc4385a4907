#pragma once

#include "actors/executors/http/outbound_proxy.hpp"
#include "config/options/backup_options.hpp"
#include "config/options/blob_options.hpp"
#include "runtime/base/error.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::backup {

/// Returns exactly `length` bytes. The ranges are ascending and adjacent, but may start again at 0.
using piece_reader = std::function<result<std::string>(std::int64_t offset, std::int64_t length)>;

/// Gets the path of a file below the scanned directory, and its size. False ends the scan.
using file_visitor = std::function<bool(std::string name, std::int64_t size)>;

/// The names that start with `prefix` and are greater than `after`.
struct name_filter {
  std::string prefix{};
  std::string after{};
};

/// The files at a backup location. Keys are relative paths. Thread-safe; all calls block.
class archive {
public:
  virtual ~archive() = default;

  /// The path or URL of a key, for messages.
  virtual std::string describe(const std::string& key) const = 0;

  /// Stores a file durably and atomically. An error of `source` is returned unchanged.
  virtual status put(const std::string& key, std::int64_t size, const piece_reader& source) = 0;

  /// `ec::not_found` only if the file is known to be missing.
  virtual result<std::int64_t> size_of(const std::string& key) = 0;

  /// Returns fewer than `length` bytes only at the end of the file. @pre `length` is positive
  virtual result<std::string> read(const std::string& key, std::int64_t offset, std::int64_t length)
    = 0;

  /// For reading a whole file of this size. The archive must outlive the result.
  virtual piece_reader open(const std::string& key, std::int64_t /*size*/) {
    return std::bind_front(&archive::read, this, key);
  }

  /// Visits the files below a directory, in any order. The empty directory is the whole location.
  virtual status scan(const std::string& directory, const name_filter& filter,
                      const file_visitor& visit)
    = 0;

  /// How many calls should run at a time.
  virtual std::size_t concurrency() const = 0;

  /// A missing file is not an error.
  virtual status erase(const std::vector<std::string>& keys) = 0;

  virtual status erase_directory(const std::string& directory) = 0;

  /// Makes calls in progress fail soon. Any thread.
  virtual void stop() {}
};

/// What is needed to reach an archive in S3.
struct s3_access {
  config::s3_options options{};
  std::shared_ptr<const remote::outbound_proxy> proxy{};
  /// Where the parts of large files are assembled before their upload.
  std::filesystem::path spool_directory{};
  /// Also for a directory.
  std::int64_t concurrency = config::default_backup_concurrency;
  /// For how long a request is repeated while the service is throttling or down.
  std::chrono::milliseconds retry_period = std::chrono::minutes{5};
};

/// `location` is a directory or `s3://BUCKET/PREFIX`. Creates nothing and does not contact S3.
result<std::shared_ptr<archive>> open_archive(const std::string& location, const s3_access& access);

/// The sorted names in a directory that are greater than `after`.
result<std::vector<std::string>> list_files(archive& source, const std::string& directory,
                                            const std::string& after);

status put_bytes(archive& target, const std::string& key, std::string_view bytes);

/// Calls `visit` for each piece of a source, in order.
status for_each_piece(std::int64_t size, const piece_reader& source,
                      const std::function<status(std::string_view)>& visit);

/// Passes the pieces of `source` on, but fails with `mismatch` if they do not have this digest.
piece_reader with_digest_check(piece_reader source, std::int64_t size, std::string sha256,
                               error mismatch);

} // namespace tutti::backup
