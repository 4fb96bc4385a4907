#pragma once

#include "actors/executors/kubernetes/pod_log_spool.hpp"
#include "actors/executors/process/output_scanner.hpp"
#include "runtime/base/error.hpp"
#include "runtime/base/masker.hpp"

#include <string>
#include <string_view>

namespace tutti::remote {

/// Reads the output of a pod while it streams by, and keeps its end and its output data.
class pod_log {
public:
  static constexpr std::int64_t output_chars_max = 750'000;

  /// `spool` gets the whole masked log, and may be null.
  explicit pod_log(masker secrets = {}, std::shared_ptr<pod_log_spool> spool = {})
    : secrets_(std::move(secrets)),
      spool_(std::move(spool)) {}

  const std::shared_ptr<pod_log_spool>& spool() const { return spool_; }

  /// Uses the outputs from an earlier part of the log, unless this part has its own.
  void inherit_outputs(const worker::output_scanner& earlier) {
    if (!scanner_.has_outputs())
      scanner_ = earlier;
  }

  bool has_outputs() const { return scanner_.has_outputs(); }

  void feed(std::string_view bytes) {
    scanner_.feed(bytes);
    take(secrets_.feed(bytes));
  }

  /// The log has ended.
  void finish() { take(secrets_.finish()); }

  /// At most 128 lines and 10 KiB.
  std::string last_lines() const;

  /// The output data, a JSON object; empty if there is none. `bad_request` if it cannot be used.
  /// `masked` gets the outputs in which a secret was masked.
  result<std::string> outputs(masked_places* masked = nullptr) const;

private:
  void take(std::string_view bytes);

  masker secrets_;
  std::shared_ptr<pod_log_spool> spool_;
  std::string end_;
  worker::output_scanner scanner_{output_chars_max};
};

} // namespace tutti::remote
