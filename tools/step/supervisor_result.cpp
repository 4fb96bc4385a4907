#include "actors/executors/process/attachments.hpp"
#include "actors/executors/process/job_traces.hpp"
#include "actors/executors/process/output_pages.hpp"
#include "actors/executors/process/tree_removal.hpp"
#include "runtime/base/error_excerpt.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/json_masking.hpp"
#include "runtime/base/stored_list_format.hpp"
#include "tools/step/failed_command.hpp"
#include "tools/step/sandbox_init.hpp"
#include "tools/step/supervisor.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <thread>

// This directory is `tutti-step`, the supervisor that runs the process of a step. It is a program
// of its own, so a job keeps running, and its log and result are kept, while the daemon restarts.
//
// This file handles the end of a supervised job. `complete_result` works out what happened, and
// marks as `lost` what is not the job's fault, such as a full disk or a signal from outside.
// `report` adds the outputs, with secrets masked. `deliver` writes the report into the run
// directory, where a restarted daemon finds it, and then notifies the daemon. If the disk refuses
// the file, the report is sent over the socket instead, or the write is retried, so that finished
// work is not run again.
namespace tutti::step {

using namespace std::chrono_literals;
using worker::job_result;
using worker::now_ms;
using durable = worker::run_folder::durable;

namespace {

constexpr std::int64_t result_writes_min = 60;
/// A supervisor that has built a larger report takes no other job, because a child would inherit
/// its peak memory.
constexpr std::size_t idle_report_bytes_max = 256 << 10;

bool is_on_full_disk(const worker::run_folder& folder) {
  constexpr std::uint64_t usable_min_bytes = 65'536;
  struct statvfs disk = {};
  if (::fstatvfs(folder.fd(), &disk) != 0 || disk.f_blocks == 0)
    return false;
  return disk.f_bavail * disk.f_frsize < usable_min_bytes;
}

bool has_written_output(const worker::run_folder& folder) {
  struct stat file = {};
  return ::fstatat(folder.fd(), worker::file_name::output, &file, 0) == 0 && file.st_size > 0;
}

/// Moves long lists out of an oversized output into pages, which the node stores as blobs. Invalid
/// outputs are the job's error, while any other failure makes the job lost.
void page_outputs(worker::job_report& report, const worker::run_folder& folder,
                  const std::string& file_plan) {
  auto paged = worker::page_output_lists(*report.file_text, report.output_max_chars, folder,
                                         file_plan);
  report.file_text = paged ? std::move(*paged) : std::string{};
  if (paged)
    return;
  if (paged.error().code == ec::bad_request) {
    report.result.outputs_error = paged.error().message;
  } else {
    report.result.how = worker::job_result::outcome::lost;
    report.result.message = paged.error().message;
  }
}

} // namespace

void supervisor::complete_result() {
  drain_logs();
  // Without all of its masks, the job's output files could leak secrets, so they are removed.
  if (!update_masks()) {
    result_.message = mask_file_.failure();
    (void)worker::remove_tree(folder_.path() + "/" + worker::file_name::out);
  }
  mask_file_.remove();
  if (order_.warm)
    complete_warm_result();
  else if (order_.sandbox)
    take_init_report();
  take_late_signals();
  if (broke_contract_ && result_.exit_code == 0 && result_.signal == 0)
    result_.exit_code = 1;
  const bool failed = result_.exit_code != 0 || result_.signal != 0;
  if (failed && !result_.terminated && result_.message.empty()) {
    const auto failure = read_failed_command(err_end_.tail(), result_.exit_code,
                                             order_.argv.empty() ? "" : order_.argv.back());
    result_.message = failure.message;
    result_.excerpt = error_excerpt(out_end_.tail(), failure.output);
  }
  constexpr std::size_t failure_log_lines = 10;
  if (failed && !result_.terminated)
    result_.failure_log = err_end_.lines(failure_log_lines);
  if (order_.sandbox && !result_.terminated)
    cgroups().explain(result_);
  result_.external_id = external_id_.finish();
  result_.cpu_ms = cpu_us_ / 1000;
  result_.stdout_bytes = out_log_.size();
  result_.stdout_dropped = out_log_.dropped();
  result_.stderr_bytes = err_log_.size();
  result_.stderr_dropped = err_log_.dropped();
  result_.log_unwritten_bytes = out_log_.unwritten() + err_log_.unwritten();
  if (!first_ended_)
    result_.end_time = now_ms();
  // Blame a full disk only if the job has reported no outputs. One that has reported its failure
  // may have ruled out a retry, and a lost job would be retried.
  if (failed && !result_.terminated && result_.how != job_result::outcome::refused_to_start
      && !scanner_.text() && !has_written_output(folder_) && is_on_full_disk(folder_)) {
    result_.how = job_result::outcome::lost;
    result_.message = "The process failed while the disk of its node was full"
                      + (result_.message.empty() ? "" : ": " + result_.message);
  }
  // Neither a lost connection nor an outside signal is the job's fault. In a cluster, other nodes
  // may already consider the job lost.
  if (out_of_touch_ || interrupted_)
    result_.how = job_result::outcome::lost;
  if (interrupted_)
    result_.message = "The process was told to stop by a signal from outside Tutti, for example at "
                      "a shutdown of its machine";
}

/// In a sandbox, the supervisor's child is process 1 and not the job, so the job's exit status
/// comes from the report of that process. Without a status, the job counts as killed.
void supervisor::take_init_report() {
  const auto reported = read_init_report(job_.channel.get());
  interrupted_ = interrupted_ || (reported.interrupted && !result_.terminated);
  if (!reported.failure.empty())
    refuse(reported.failure,
           reported.is_permanent ? failure_reason::invalid_command : failure_reason::start_failed);
  else if (!reported.started && !result_.terminated)
    refuse(
      (order_.sandbox->image.empty() ? "cannot make the sandbox: " : "cannot start the container: ")
      + err_end_.text());
  else
    take_wait_status(reported.wait_status.value_or(W_EXITCODE(0, SIGKILL)));
}

/// Takes the result of a job that a warm parent has forked (warm_parent.hpp). If the parent has
/// ended before it got the job, for example in an import, its exit status is that of the job.
void supervisor::complete_warm_result() {
  // A parent that has just become ready must not get the job any more.
  if (warm_.report().started)
    warm_.receive();
  const auto& report = warm_.report();
  cpu_us_ = report.idle ? report.cpu_us
                        : std::max<std::int64_t>(0, cpu_us_ - warm_.earlier_cpu_us());
  if (report.idle)
    result_.max_rss_bytes = report.max_rss_bytes;
  if (!report.failure.empty() && !result_.terminated) {
    refuse(report.failure);
  } else if (report.wait_status) {
    take_wait_status(*report.wait_status);
  } else if (report.started && !result_.terminated) {
    result_.how = job_result::outcome::lost;
    result_.message = "the warm parent of the step's process has died";
  } else if (order_.sandbox) {
    take_init_report();
  }
}

/// The outputs are part of the report, so a power cut cannot leave a success without them.
std::string supervisor::report() const {
  worker::job_report whole{.result = result_,
                           .token_text = scanner_.text(),
                           .token_text_too_large = scanner_.too_large(),
                           .output_max_chars = order_.limits.output_max_chars,
                           .step_uuid = order_.step_uuid};
  if (whole.token_text && !out_mask_.empty())
    whole.token_text = mask_json(*whole.token_text, out_mask_, whole.result.masked_outputs);
  // The node stores blobs only for a step that has succeeded.
  const auto may_page = result_.how == job_result::outcome::exited && result_.exit_code == 0
                        && !order_.file_plan.empty();
  auto text = folder_.lacks(worker::file_name::output)
                ? error{ec::not_found, {}}
                : folder_.read(worker::file_name::output, may_page
                                                            ? std::size_t{stored_list_max_bytes}
                                                            : whole.output_max_bytes());
  if (text && out_mask_.empty()) {
    whole.file_text = std::move(*text);
  } else if (text) {
    whole.file_text = mask_json(*text, out_mask_, whole.result.masked_outputs);
    ::unlinkat(folder_.fd(), worker::file_name::output, 0);
  } else if (text.error().code == ec::not_found) {
    whole.file_text.emplace();
  } else if (text.error().code == ec::unavailable && !out_mask_.empty()) {
    // The daemon might read it a moment later, and has nothing to mask it with.
    whole.file_text.emplace();
    whole.result.how = job_result::outcome::lost;
    whole.result.message = text.error().message;
  } else if (text.error().code == ec::too_large && may_page) {
    whole.file_text.emplace();
    whole.result.outputs_error = text.error().message;
  }
  if (may_page && whole.file_text && worker::characters(*whole.file_text) > whole.output_max_chars)
    page_outputs(whole, folder_, order_.file_plan);
  return encode(whole);
}

supervisor::ending supervisor::deliver() {
  worker::remove_traces(order_);
  if (!out_mask_.empty())
    worker::mask_attachments(folder_.fd(), out_mask_);
  const auto text = report();
  // A listening daemon commits the end at once. A power cut before that loses one quick job.
  const auto how = link_.connected() && was_quick(result_) && !spent_ ? durable::no : durable::yes;
  bool safe = false;
  // The write is tried once a second, for as long as the job itself would have waited for a daemon.
  const auto writes = std::max(result_writes_min, order_.limits.orphan_grace_ms / 1000);
  for (std::int64_t attempt = 0; attempt < writes && !safe; ++attempt) {
    safe = folder_.write(worker::file_name::result, text, how).has_value();
    if (!safe && link_.connected()) {
      // A full disk must not lose what a listening daemon can record.
      link_.send(R"({"event":"ended","result":)" + text + "}");
      link_.flush(5000);
      if (link_.connected())
        return ending::done;
    }
    if (!safe) {
      stay_reachable();
      std::this_thread::sleep_for(1s);
      link_.accept_daemon();
    }
  }
  link_.close_listener();
  lock_.reset();
  const auto idle = safe && !spent_
                    && (text.size() <= idle_report_bytes_max || warm_.has_session());
  link_.send(idle ? warm_.idle_event() : R"({"event":"ended"})");
  link_.flush(5000);
  if (!safe)
    return ending::failed;
  return idle ? ending::idle : ending::done;
}

} // namespace tutti::step
