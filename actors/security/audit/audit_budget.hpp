#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace tutti::actors {

/// Limits the bytes that callers add to the audit log without holding a permission, so that they
/// cannot push its history out. Token buckets, for each caller and for all together, sized by the
/// log and its retention. Not thread-safe.
class audit_budget {
public:
  /// `retention_ms` may be 0 for no limit.
  audit_budget(std::int64_t log_bytes, std::int64_t retention_ms);

  /// Keeps what callers have used.
  void resize(std::int64_t log_bytes, std::int64_t retention_ms);

  /// False, and nothing is charged, if the caller's budget or the shared one is used up.
  bool charge(const std::string& caller, std::int64_t bytes, std::int64_t now_ms);

private:
  struct bucket {
    double used = 0;
    std::int64_t updated_ms = 0;
  };

  struct limit {
    double bytes = 0;
    double bytes_per_ms = 0;

    void refill(bucket& one, std::int64_t now_ms) const;
  };

  limit caller_limit_;
  limit shared_limit_;
  std::map<std::string, bucket> callers_;
  bucket shared_;
};

} // namespace tutti::actors
