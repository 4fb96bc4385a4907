#include "actors/executors/kubernetes/pod_log.hpp"

#include "actors/executors/process/outputs.hpp"
#include "runtime/base/json_masking.hpp"

namespace tutti::remote {

namespace {

constexpr std::size_t bytes_max = std::size_t{10} << 10U;
constexpr int lines_max = 128;

/// Not in the middle of a character.
std::string_view whole(std::string_view text) {
  while (!text.empty() && (static_cast<unsigned char>(text.front()) & 0xC0U) == 0x80U)
    text.remove_prefix(1);
  return text;
}

} // namespace

void pod_log::take(std::string_view bytes) {
  if (spool_)
    spool_->append(bytes);
  end_ += bytes;
  // Seldom, so that short pieces do not move all of it each time.
  if (end_.size() > 2 * bytes_max)
    end_.erase(0, end_.size() - bytes_max);
}

std::string pod_log::last_lines() const {
  std::string_view text = end_;
  if (text.size() > bytes_max)
    text.remove_prefix(text.size() - bytes_max);
  auto at = text.size();
  // The line break at the very end begins no line.
  for (auto lines = 0; at > 0 && lines < lines_max; ++lines) {
    const auto found = at < 2 ? std::string_view::npos : text.rfind('\n', at - 2);
    at = found == std::string_view::npos ? 0 : found + 1;
  }
  return std::string{whole(text.substr(at))};
}

result<std::string> pod_log::outputs(masked_places* masked) const {
  worker::job_report report;
  report.output_max_chars = output_chars_max;
  if (const auto& text = scanner_.text())
    report.token_text = mask_json(*text, secrets_, report.result.masked_outputs);
  if (masked)
    *masked = report.result.masked_outputs;
  report.token_text_too_large = scanner_.too_large();
  auto found = worker::merge_outputs(error{ec::not_found, {}}, report);
  if (!found.error.empty())
    return error{ec::bad_request, std::move(found.error)};
  return std::move(found.json);
}

} // namespace tutti::remote
