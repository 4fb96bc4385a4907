#include "storage/rocks/rocks_maintenance.hpp"

#include <rocksdb/utilities/checkpoint.h>

namespace tutti::storage {

std::vector<std::pair<std::string, std::uint64_t>> read_properties(const rocks_db& at) {
  std::vector<std::pair<std::string, std::uint64_t>> out;
  const auto add = [&](const char* name, rocksdb::ColumnFamilyHandle* of, const char* property) {
    if (std::uint64_t value = 0; at.db->GetIntProperty(of, property, &value))
      out.emplace_back(name, value);
  };
  add("estimated_rows", at.state, "rocksdb.estimate-num-keys");
  add("row_file_bytes", at.state, "rocksdb.total-sst-files-size");
  add("log_file_bytes", at.log, "rocksdb.total-sst-files-size");
  add("write_buffer_bytes", at.state, "rocksdb.size-all-mem-tables");
  add("block_cache_bytes", at.state, "rocksdb.block-cache-usage");
  add("pending_compaction_bytes", at.state, "rocksdb.estimate-pending-compaction-bytes");
  add("running_compactions", at.state, "rocksdb.num-running-compactions");
  add("writes_stopped", at.state, "rocksdb.is-write-stopped");
  return out;
}

status compact_families(const rocks_db& at, std::atomic<bool>* cancelled) {
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  // A file of the write-ahead log goes only when all families are flushed.
  auto ok = at.db->Flush(flush, {at.state, at.log, at.meta});
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.allow_write_stall = true;
  how.canceled = cancelled;
  for (auto* family : {at.state, at.log})
    if (ok.ok())
      ok = at.db->CompactRange(how, family, nullptr, nullptr);
  return ok.ok() ? status{unit{}} : at.fail(ok, "compaction");
}

status write_checkpoint(const rocks_db& at, const std::string& folder) {
  rocksdb::Checkpoint* raw = nullptr;
  auto ok = rocksdb::Checkpoint::Create(at.db.get(), &raw);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint{raw};
  if (ok.ok())
    ok = checkpoint->CreateCheckpoint(folder);
  return ok.ok() ? status{unit{}} : at.fail(ok, "checkpoint in " + folder);
}

} // namespace tutti::storage
