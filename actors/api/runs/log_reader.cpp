#include "actors/api/runs/log_reader.hpp"

#include "actors/api/executors/routes.hpp"
#include "runtime/engine/views/worker.hpp"

#include <array>
#include <cctype>

namespace tutti::http {

result<log_text> read_attempt_log(const api_deps& deps, const engine::views::attempt_brief& attempt,
                                  bool of_stderr, std::int64_t offset, std::int64_t limit) {
  if (attempt.executor != 0 || attempt.log_archive)
    return read_executor_log(deps, attempt, of_stderr, offset, limit);
  if (!attempt.worker_log_bytes && !attempt.pod_log)
    return deps.node->read_log(attempt.step_uuid, of_stderr, offset, limit);
  log_text piece{.text = {}, .offset = offset, .next_offset = offset};
  // Workers have one stream and Kubernetes merges both, which counts as stdout.
  if (of_stderr)
    return piece;
  if (attempt.worker_log_bytes) {
    auto stored = engine::views::worker_log(deps.rows, attempt, offset, limit);
    if (!stored)
      return stored.error();
    piece.size = *attempt.worker_log_bytes;
    piece.text = std::move(stored->text);
    piece.time_marks = std::move(stored->time_marks);
  } else {
    piece.size = std::ssize(*attempt.pod_log);
    piece.text = attempt.pod_log->substr(static_cast<std::size_t>(std::min(offset, piece.size)),
                                         static_cast<std::size_t>(limit));
  }
  piece.next_offset += std::ssize(piece.text);
  return piece;
}

std::size_t find_error_word(const std::string& folded) {
  constexpr std::array<std::string_view, 9> words{
    "error",    "exception", "traceback",         "fatal",       "panic",
    "critical", "not found", "permission denied", "no such file"};
  for (const auto word : words)
    for (auto at = folded.find(word); at != std::string::npos; at = folded.find(word, at + 1))
      if (const auto next = static_cast<unsigned char>(folded[at + word.size()]);
          std::isalnum(next) == 0 && next != '_' && next != '=')
        return at;
  return std::string::npos;
}

std::string_view log_excerpt(std::string_view line, std::size_t match, std::size_t bytes_max) {
  if (line.size() > bytes_max)
    line = line.substr(match - std::min(match, bytes_max / 2), bytes_max);
  return line.substr(0, line.find_last_not_of("\r\n") + 1);
}

} // namespace tutti::http
