#pragma once

#include "runtime/base/error.hpp"
#include "runtime/engine/messages/address.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// How a job asks to end: the field `tutti_outcome` among its outputs.
namespace tutti::engine {

inline constexpr std::string_view outcome_key = "tutti_outcome";
inline constexpr std::size_t call_state_max_bytes = 65'536;

enum class outcome_kind : std::uint8_t {
  succeeded,
  skipped,
  rescheduled,
  failed,
};

/// A job that is *rescheduled* frees its slot, and is started again later. Each such start is a
/// *call*.
struct reported_outcome {
  outcome_kind kind = outcome_kind::succeeded;
  std::string reason{};
  std::int64_t delay_ms = 0; ///< until the next call
  std::string state_json{};  ///< for the next call; empty = none
  std::vector<std::string> skip_downstream{};
  bool keep_outputs = false;
  std::optional<std::int64_t> retry_after_ms{};
  std::string outputs_json{}; ///< the other outputs; empty if there are none
};

/// Nothing if the outputs have no such field.
result<std::optional<reported_outcome>> read_reported_outcome(std::string_view outputs_json,
                                                              bool has_failed, time_ms now);

/// Returns anything but a JSON object unchanged.
std::string without_output(std::string outputs_json, std::string_view name);

} // namespace tutti::engine
