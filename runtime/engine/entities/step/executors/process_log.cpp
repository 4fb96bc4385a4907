#include "runtime/engine/entities/step/executors/process.hpp"
#include "runtime/engine/rules/job/worker.hpp"
#include "runtime/engine/state/saved_log.hpp"
#include "runtime/model/stored.hpp"

// Keeps the saved log of a running process (saved_log.hpp). Its node sends new output every few
// seconds. When the node reports the end of the job, it also provides the whole log, so the rows
// are erased. They stay only if the job is lost together with its log.
namespace tutti::engine {

namespace {

/// Whether a last report comes from a node that has given up the job, and not from its own node.
bool is_lost_with_log(const job_update& report) {
  return report.phase == job_update::phase_type::lost && report.start_time == 0
         && report.stdout_bytes == 0 && report.stderr_bytes == 0
         && (!report.logs || report.logs->blob.sha256.empty());
}

} // namespace

void process_executor::save_log(const job_update& update) {
  const auto is_offset = [](std::int64_t offset) {
    return offset >= 0 && offset < lost_log_position / 2;
  };
  attempt_.rest();
  if (!has_saved_log() || awaits_pod_status() || !is_offset(update.stdout_bytes)
      || !is_offset(update.stderr_bytes)
      || std::ssize(update.logs->bytes) > saved_log_part_max_bytes)
    return;
  const auto position = update.stdout_bytes + update.stderr_bytes;
  erase_saved_log(saved_log_head_bytes, position - saved_log_tail_bytes);
  attempt_.write_row(worker_log_key(mem_.id, mem_.state.attempt, position),
                     model::encode(
                       saved_log_part{{.bytes = update.logs->bytes,
                                       .index_position = update.logs->index_position}}));
}

void process_executor::settle_log(const job_update& report) {
  process_.logs = report.logs;
  if (!has_saved_log())
    return;
  if (!is_lost_with_log(report))
    return erase_saved_log(0, lost_log_position);
  // The report may have the end of the log, which was not saved yet.
  const saved_log_part last{report.logs.value_or(model::log_archive{}), ctx_.now};
  attempt_.write_row(worker_log_key(mem_.id, mem_.state.attempt, lost_log_position),
                     model::encode(last));
  process_.logs.reset();
}

/// A quick job reports only its end, so its attempt is not RUNNING, and no row is looked for.
bool process_executor::has_saved_log() const {
  return attempt_.current_status() == model::step_status::running;
}

void process_executor::erase_saved_log(std::int64_t first, std::int64_t end) {
  if (first >= end)
    return;
  const auto scanned = ctx_.rows->scan(worker_log_key(mem_.id, mem_.state.attempt, first),
                                       worker_log_key(mem_.id, mem_.state.attempt, end),
                                       [this](std::string_view key, std::string_view) {
                                         attempt_.erase_row(std::string{key});
                                         return true;
                                       });
  if (!scanned)
    attempt_.discard(scanned.error());
}

} // namespace tutti::engine
