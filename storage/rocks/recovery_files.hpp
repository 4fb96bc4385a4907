#pragma once

#include "storage/rocks/wal_scanner.hpp"

#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace tutti::storage {

/// The files of a store as RocksDB sees them while it opens: the write-ahead log ends before a torn
/// tail. Changes no file, so a store that is refused stays as it was found.
class recovery_files final : public rocksdb::FileSystemWrapper {
public:
  explicit recovery_files(const std::shared_ptr<rocksdb::FileSystem>& base)
    : FileSystemWrapper(base) {}

  /// Whether opening is worth another try after `failure`.
  ///
  /// RocksDB before 7.10 may keep a log file in its manifest that it has rightly deleted, and then
  /// misses it. From now on that file is listed as present: RocksDB skips it if all its batches are
  /// in tables, and gets `failure` again if it tries to replay it.
  bool excuse_missing_log(const rocksdb::Status& failure);

  /// The store is open: logs what was left out, and shows the files as they are from now on.
  void finish();

  const char* Name() const override { return "tutti-recovery-files"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override;

  rocksdb::IOStatus GetChildren(const std::string& folder, const rocksdb::IOOptions& options,
                                std::vector<std::string>* names,
                                rocksdb::IODebugContext* debug) override;

  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                std::uint64_t* size, rocksdb::IODebugContext* debug) override;

private:
  struct torn_tail {
    std::string path;
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
  };

  rocksdb::IOStatus scan_log(const std::string& path, const rocksdb::FileOptions& options);

  std::atomic<bool> finished_{false};
  wal_scanner scanner_;
  std::vector<torn_tail> tails_;
  /// By file name, what RocksDB said when it missed the file.
  std::map<std::string, std::string> missing_;
};

} // namespace tutti::storage
