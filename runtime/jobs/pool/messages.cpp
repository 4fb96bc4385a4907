#include "runtime/jobs/pool/messages.hpp"

#include "runtime/model/stored.hpp"

namespace tutti::jobs::pool {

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
