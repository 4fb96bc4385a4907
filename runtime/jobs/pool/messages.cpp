#include "runtime/jobs/pool/messages.hpp"

#include "runtime/model/stored.hpp"

#include <fmt/format.h>

#include <charconv>

namespace tutti::jobs::pool {

void heartbeat::add_job(const std::string& uuid, const model::resources& amounts) {
  jobs.set(uuid, amounts.memory_mb);
  if (amounts != model::resources{.memory_mb = amounts.memory_mb})
    reserved.set(uuid, amounts);
}

std::string encode_frame(const frame& message) {
  return model::encode(message);
}

result<frame> decode_frame(std::string_view bytes) {
  return model::decode<frame>(bytes);
}

status check_executor_release(std::string_view version) {
  // Release 0.6 has the protocol `cluster::spoken.min`.
  constexpr int oldest_minor = 6;
  constexpr std::string_view major = "0.";
  auto minor = oldest_minor;
  if (version.starts_with(major))
    std::from_chars(version.data() + major.size(), version.data() + version.size(), minor);
  if (minor >= oldest_minor)
    return unit{};
  return error{ec::precondition_failed,
               fmt::format("this executor runs release {}, and the cluster needs 0.{}.0 or newer; "
                           "stop it and upgrade it, as in a stopped upgrade",
                           version, oldest_minor)};
}

bool is_final(const engine::job_update& update) {
  using enum engine::job_update::phase_type;
  return update.phase == ended || update.phase == lost || update.phase == failed_to_start;
}

} // namespace tutti::jobs::pool
