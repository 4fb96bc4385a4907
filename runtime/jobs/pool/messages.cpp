#include "runtime/jobs/pool/messages.hpp"

#include "runtime/model/stored.hpp"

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

bool is_final(const engine::job_update& update) {
  using enum engine::job_update::phase_type;
  return update.phase == ended || update.phase == lost || update.phase == failed_to_start;
}

} // namespace tutti::jobs::pool
